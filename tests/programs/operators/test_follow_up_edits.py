"""Updates of an optional part are tested although the sample leaves that part out."""

from itertools import islice

import pytest
import yaml
from attrs import evolve

from tests.programs.operators.support import CASES, case_config, find_scenario
from tests.programs.operators.test_accepted_findings import write_operator
from tests.programs.operators.test_ignored_edits import ALL_FAULTS
from tests.programs.operators.test_unapplied_edits import reconcile_body, site_hunt
from wavetank.programs.operators.hunt import OperatorHunt
from wavetank.programs.operators.program import OperatorProgram

pytestmark = [pytest.mark.slow, pytest.mark.usefixtures("shared_fork_server")]

OPTIONAL_SECRET = """
apply()
tls, path = spec.get("tls", {}), under(site, "/api/v1", "secrets") + "/home"
found = request("GET", path, allow=(404,))
data = {"host": tls.get("host", ""), "size": str(spec["size"])}
if not tls.get(%r):
    found and request("DELETE", path)
else:
    kept = %r if found else ()
    ensure(site, "/api/v1", "secrets", stringData={k: v for k, v in data.items() if k not in kept})
"""


def ignored_fields(folder, switch, kept):
    """The fields that a hunt blames in the first runs, before any random one."""
    definition, site = yaml.safe_load_all((CASES / "site.yaml").read_text())
    schema = definition["spec"]["versions"][0]["schema"]["openAPIV3Schema"]["properties"]["spec"]
    tls = {"enabled": {"type": "boolean"}, "host": {"type": "string"}}
    schema["properties"]["tls"] = {"type": "object", "properties": tls}
    (folder / "site.yaml").write_text(yaml.safe_dump_all([definition, site]))
    program = OperatorProgram(
        write_operator(folder, reconcile_body(OPTIONAL_SECRET % (switch, kept)))
    )
    hunt = OperatorHunt(program, case_config(str(folder / "site.yaml")), ALL_FAULTS)
    found, scenarios = set(), hunt._order.attempts(0)
    for plan, given in islice(scenarios, 60):
        if plan.seed or given is None:
            break
        found |= {path for _, path in hunt.judged(plan, given).cluster.ignored_fields}
        hunt.note_attempt(plan, given)
    return found, {each.field for each in hunt._coverage().untested_fields}


@pytest.mark.costly
@pytest.mark.parametrize(
    ("switch", "kept", "expected"),
    [
        ("host", ("host",), {"spec.tls.host"}),
        ("enabled", ("host",), {"spec.tls.host"}),
        ("enabled", ("size",), {"spec.size"}),
    ],
)
def test_an_optional_child_that_misses_a_later_edit_is_found(tmp_path, switch, kept, expected):
    assert ignored_fields(tmp_path, switch, kept)[0] == expected


@pytest.mark.costly
def test_an_edit_that_is_invalid_only_after_another_stays_in_use(tmp_path):
    source = """
    if spec["expose"] and spec["size"] > 1:
        return ready(False, "InvalidSpec")
    apply(); ready(True, "Applied"); spec["expose"] and expose()
    """
    hunt = site_hunt(tmp_path, source, expose=False)
    switch, scale = (find_scenario(hunt, each) for each in ("expose", "size"))
    pair = evolve(switch, operations=(*switch.operations, scale.operations[-1]))
    usable = [hunt.screening.is_usable(e, is_scenario=True) for e in (switch, scale, pair, scale)]
    assert usable == [True, True, False, True] and not hunt.screening.untested


@pytest.mark.costly
def test_a_field_that_needs_a_switch_counts_as_checked(tmp_path):
    found, unchecked = ignored_fields(tmp_path, "enabled", ())
    assert not found and "spec.tls.host" not in unchecked
