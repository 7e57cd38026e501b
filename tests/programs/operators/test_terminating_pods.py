"""An operator sees a pod terminate, unless it is down meanwhile."""

import pytest

from tests.programs.operators.support import (
    WITH_PODS,
    case_config,
    story_lines,
    write_operator_file,
)
from tests.programs.operators.test_unapplied_edits import site_hunt
from wavetank.core.traces.replay import replay
from wavetank.programs.operators.findings import FINAL_STATE_INVARIANT
from wavetank.programs.operators.hunt import OperatorHunt
from wavetank.programs.operators.plan import OperatorPlan
from wavetank.programs.operators.program import OperatorProgram
from wavetank.programs.serve.fault_schedule import (
    TERMINATION_CATEGORY,
    USER_CATEGORY,
    InjectedFault,
)

pytestmark = [pytest.mark.costly, pytest.mark.usefixtures("shared_fork_server")]

SCALES_DOWN = """
CORE, SETS = "/api/v1/namespaces/default", "/apis/apps/v1/namespaces/default/statefulsets"

def main():
    while not ask("GET", "/apis/example.com/v1/sites")["items"]:
        time.sleep(40)
    labels, storage = {"app": "db"}, {"requests": {"storage": "1Gi"}}
    pod = {"metadata": {"labels": labels}, "spec": {"containers": [{"name": "db", "image": "db"}]}}
    claim = {"accessModes": ["ReadWriteOnce"], "resources": storage}
    claims = [{"metadata": {"name": "data"}, "spec": claim}]
    spec = {"selector": {"matchLabels": labels}, "template": pod, "volumeClaimTemplates": claims}
    if ask("POST", SETS, {"metadata": {"name": "db"}, "spec": spec})["code"] == 201:
        time.sleep(5)
        ask("PATCH", f"{SETS}/db", {"spec": {"replicas": 0}})
    time.sleep(1)
    if is_removed(ask("GET", f"{CORE}/pods/db-0")):
        ask("DELETE", f"{CORE}/persistentvolumeclaims/data-db-0")
    time.sleep(10_000)

def is_removed(pod):
    return "deletionTimestamp" in pod["metadata"]
"""


@pytest.mark.parametrize("is_fixed", [False, True])
def test_a_missed_termination_leaks_a_claim_of_another_controller(tmp_path, is_fixed):
    source = SCALES_DOWN.rstrip() + ' or pod["code"] == 404' * is_fixed
    program = OperatorProgram(str(write_operator_file(tmp_path, source)))
    hunt = OperatorHunt(program, case_config(controllers=WITH_PODS))
    plan = OperatorPlan(0, hunt.user.scenarios()[0].operations)
    assert "deletes PersistentVolumeClaim" in story_lines(hunt.judged(plan, ()))[-1]
    hunt.note_attempt(plan, ())
    faults = hunt._order.single_faults[plan.operations]
    (missed,) = (each for each in faults if each.sort == TERMINATION_CATEGORY)
    cluster = hunt.judged(plan, (missed,)).cluster
    assert cluster.broken == (() if is_fixed else (FINAL_STATE_INVARIANT,))
    if not is_fixed:
        (evidence,) = cluster.evidence(FINAL_STATE_INVARIANT)
        assert evidence.startswith("PersistentVolumeClaim default/data-db-0 exists, but")
        assert replay(cluster.trace(FINAL_STATE_INVARIANT)).outcome == "same"


def test_a_deletion_for_a_spec_that_the_operator_never_sees_is_not_required(tmp_path):
    source = """
    claim = {"accessModes": ["ReadWriteOnce"], "resources": {"requests": {"storage": "1Gi"}}}
    claims = [{"metadata": {"name": "data"}, "spec": claim}]
    wanted = dict(workload(), replicas=spec["size"], volumeClaimTemplates=claims)
    sets = under(site, "/apis/apps/v1", "statefulsets")
    apply()
    request("POST", sets, child(site, spec=wanted), allow=(409,))
    request("PATCH", f"{sets}/home", {"spec": {"replicas": spec["size"]}})
    surplus = under(site, "/api/v1", "persistentvolumeclaims") + f"/data-home-{spec['size']}"
    request("DELETE", surplus, allow=(404,))
    """
    hunt = site_hunt(tmp_path, source, WITH_PODS, size=2)
    operations = [each for one in hunt.user.scenarios() for each in one.operations]
    words = ("creates Site", "to 1", "deletes Site")
    plan = OperatorPlan(0, tuple(next(e for e in operations if w in e.words) for w in words))
    assert any("deletes PersistentVolumeClaim" in e for e in story_lines(hunt.judged(plan, ())))
    misses_the_edit = InjectedFault(USER_CATEGORY, "", 2, "away", 90)
    assert hunt.judged(plan, (misses_the_edit,)).cluster.broken == ()
