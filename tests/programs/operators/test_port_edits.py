"""A port may be fixed at creation, but an edit of it that reaches only some children is a bug."""

import pytest

from tests.programs.operators.support import CASES, case_config, find_scenario
from wavetank.programs.operators.cluster import UP_TO_DATE_INVARIANT
from wavetank.programs.operators.hunt import OperatorHunt
from wavetank.programs.operators.program import OperatorProgram

OPERATOR = """
import sys
sys.path.insert(0, {cases!r})

def main():
    from tiny import child, ensure, request, run, under

    def reconcile(site):
        ensure(site, "/api/v1", "configmaps", data={{"a": str(site["spec"][{followed!r}])}})
        service = child(site, spec={{"ports": [{{"port": site["spec"]["port"]}}]}})
        request("POST", under(site, "/api/v1", "services"), service, allow=(409,))

    run(reconcile)
"""


@pytest.mark.slow
@pytest.mark.parametrize(
    ("followed", "selected", "is_violation"),
    [("size", None, False), ("size", [UP_TO_DATE_INVARIANT], True), ("port", None, True)],
)
def test_ignored_port_edit_is_a_violation_if_partly_applied_or_selected(
    tmp_path, followed, selected, is_violation
):
    site = (CASES / "site.yaml").read_text().replace("{size: 1}", "{size: 1, port: 80}")
    site = site.replace("size: {type", f"port: {{type: integer}}\n{' ' * 16}size: {{type")
    (tmp_path / "site.yaml").write_text(site)
    (tmp_path / "sites.py").write_text(OPERATOR.format(cases=str(CASES), followed=followed))
    program, config = (
        OperatorProgram(str(tmp_path / "sites.py")),
        case_config(tmp_path / "site.yaml"),
    )
    hunt = OperatorHunt(program, config, invariants=selected)
    plan = find_scenario(hunt, "sets spec.port")
    assert hunt.oracle.fault_free(plan).cluster.broken == (UP_TO_DATE_INVARIANT,)
    assert hunt.screening.is_usable(plan, is_scenario=True) == is_violation
    assert any("ignores" in each for each in hunt.screening.untested.values()) != is_violation
