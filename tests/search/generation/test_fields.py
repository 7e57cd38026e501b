"""Generated clusters vary and edit each field that the model reads, or ``gaps.yaml`` says why not.

A reason that is no longer needed fails too.
"""

from pathlib import Path

import pytest
import yaml

from tests.search.generation.census import Census
from tests.search.generation.read_fields import ROOT, read_fields, well_known_keys
from wavetank.model.api.kind_table import KINDS

pytestmark = pytest.mark.costly

GAPS = {
    section: {name for names in reasons.values() for name in names}
    for section, reasons in yaml.safe_load(
        Path(__file__).with_name("gaps.yaml").read_text()
    ).items()
}
SKIPPED = frozenset(GAPS["modules"])


def find_gaps(census: Census) -> dict[str, set[str]]:
    kinds = {each["kind"] for each in census.objects.values()}
    read = {field for kind in kinds for field in read_fields(kind, SKIPPED)}
    # The fields of a struct that never occurs share the gap of its parent.
    fields = {each for each in read if census.holders[each.partition(".")[0] + "."]}
    for field in sorted(fields):
        if field not in census.edited or census.is_constant(field):
            census.try_boundaries(field)
    constant = set(filter(census.is_constant, fields))
    unedited = fields - constant - census.edited
    keys, text = well_known_keys(SKIPPED), "".join((*census.objects, *map(repr, census.patches)))
    return {
        "modules": {each for each in SKIPPED if (ROOT / each).exists()},
        "kinds": {name for name, kind in KINDS.items() if kind.acted_on} - kinds,
        "constant": constant,
        "equal": {" = ".join(pair) for pair in census.always_equal(fields | keys)},
        "edit rejected": unedited & census.attempted,
        "not edited": unedited - census.attempted,
        "keys": {each for each in keys if repr(each) not in text},
        "variations": census.ineffective,
    }


def test_each_gap_of_the_generator_has_a_reason_and_each_reason_a_gap():
    gaps = find_gaps(Census())
    unexplained = {name: sorted(left) for name in gaps if (left := gaps[name] - GAPS[name])}
    stale = {name: sorted(left) for name in gaps if (left := GAPS[name] - gaps[name])}
    assert not unexplained, (
        f"add to search/generation/variations/table.yaml or gaps.yaml: {unexplained}"
    )
    assert not stale, f"remove from gaps.yaml: {stale}"
