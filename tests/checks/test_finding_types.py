"""Finding ids are unique, and ``--accept`` takes every spelling of a finding."""

import re

import pytest
from attrs import frozen

from wavetank.checks.finding_types import FINDING_TYPES, finding_type
from wavetank.checks.findings import ManifestFinding
from wavetank.checks.operation_findings import WORDINGS
from wavetank.cli.check import _apply_accept


@frozen
class Checked:
    causes: tuple


@pytest.mark.parametrize("kind", FINDING_TYPES, ids=lambda kind: kind.id)
def test_every_spelling_accepts_exactly_one_type(kind) -> None:
    assert re.fullmatch("[a-z]+(-[a-z]+)+", kind.id)
    checked = Checked(tuple(ManifestFinding(each.name, (), "") for each in FINDING_TYPES))
    for spelling in (*kind, kind.name.replace(" ", "-")):
        left = _apply_accept(checked, spelling).causes
        assert [each.name for each in checked.causes if each not in left] == [kind.name]


def test_operation_findings_are_in_the_table() -> None:
    assert {finding_type(each.name) for each in WORDINGS.values()} <= set(FINDING_TYPES)


def test_generated_nodes_keep_the_id() -> None:
    name = "not everything can be placed, on the nodes that were made up"
    assert finding_type(name).id == "pods-unschedulable"
