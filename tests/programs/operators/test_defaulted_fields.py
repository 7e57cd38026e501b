"""A default that the API server keeps after an edit is no ignored edit."""

import pytest

from tests.programs.operators.support import CASES, case_config, find_scenario
from wavetank.programs.operators.causes import violation_causes
from wavetank.programs.operators.cluster import UP_TO_DATE_INVARIANT
from wavetank.programs.operators.hunt import OperatorHunt
from wavetank.programs.operators.program import OperatorProgram

pytestmark = [pytest.mark.costly, pytest.mark.usefixtures("shared_fork_server")]

OPERATOR = """
import sys
sys.path.insert(0, CASES)

def main():
    from informers import run
    from storefront import APPS, deployment
    from tiny import request, under

    def reconcile(site):
        collection = under(site, APPS, "deployments")
        stored = request("GET", f"{collection}/home", allow=(404,))
        data = stored or deployment(site, site["spec"])
        (container,) = data["spec"]["template"]["spec"]["containers"]
        image = "web:" + site["spec"].get("image", "latest")
        if not stored:
            del container["imagePullPolicy"]
            container["image"] = image
            if BUG == "sets the policy once":
                container["imagePullPolicy"] = "Always" if "latest" in image else "IfNotPresent"
            request("POST", collection, data)
        elif container["image"] != image and BUG != "ignores the image":
            container["image"] = image
            request("PUT", f"{collection}/home", data)

    run(reconcile, f"{APPS}/deployments")
"""


@pytest.mark.parametrize("bug", ["", "sets the policy once", "ignores the image"])
def test_a_stale_pull_policy_counts_only_if_the_operator_has_set_it(bug, tmp_path):
    path = tmp_path / "sites.py"
    path.write_text(f"CASES = {str(CASES)!r}\nBUG = {bug!r}\n{OPERATOR}")
    hunt = OperatorHunt(OperatorProgram(str(path)), case_config("storefront.yaml"), ())
    plan = find_scenario(hunt, "sets spec.image")
    assert hunt.screening.is_usable(plan, is_scenario=True)
    assert bool(violation_causes(hunt.judged(plan, ()), UP_TO_DATE_INVARIANT)) == bool(bug)
    assert bug or "imagePullPolicy" in "".join(hunt.oracle.assumptions(plan.operations))
