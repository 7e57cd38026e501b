"""A hunt finds the bugs of a user's controller from any start and in any model, and no others."""

import pytest

from tests.support.store_controllers import write_project
from wavetank import ConfigMap, CustomKind, Delete, Get, QueryError
from wavetank.model.apiserver.requests import List, Patch

HUNT = ("hunt", "--with", "mine.py", "k8s")
MODELS = {
    "kube": (),
    "network": ("--model", "network"),
    "full": ("--model", "full"),
    "leader election": ("controller_replicas=2",),
}
CLAIM = """
@always("kube")
def web_has_pods(cluster):
    assert cluster.pods_of("web")
"""


def append(file, text):
    file.write_text(file.read_text() + text)


@pytest.mark.costly
@pytest.mark.parametrize("model", MODELS)
def test_the_first_reconcile_is_disturbed_although_the_hunt_starts_converged(
    wavetank, tmp_path, model
):
    write_project(tmp_path, "creates the second with the first")
    limits = ("--start-converged", "--faults", "refuse_write", "--user-operations", "none")
    done = wavetank(*HUNT, *MODELS[model], *limits, "--steps", "500")
    assert "ConfigMap default/main-b is missing" in done.stdout, done.stdout + done.stderr


@pytest.mark.costly
@pytest.mark.parametrize("model", ["kube", "network"])
def test_what_a_controller_creates_during_the_warm_up_is_known(wavetank, tmp_path, model):
    write_project(tmp_path, "never updates")
    limits = ("--start-converged", "--faults", "none", "--user-operations", "apply")
    done = wavetank(*HUNT, *MODELS[model], *limits, "--plain", "--steps", "2000")
    assert "ConfigMap default/main-a is out of date" in done.stdout, done.stdout + done.stderr


@pytest.mark.costly
@pytest.mark.parametrize("is_fixed", [False, True])
@pytest.mark.parametrize(
    ("bug", "evidence"),
    [
        ("gives up after three refusals", "is idle but has unfinished work"),
        ("takes a timeout for a success", "times out, and does not take effect"),
        ("locks itself out", "ConfigMap default/main-a is never created"),
    ],
)
def test_a_bug_is_found_and_its_twin_passes(wavetank, tmp_path, bug, evidence, is_fixed):
    write_project(tmp_path, bug, is_fixed=is_fixed)
    done = wavetank(*HUNT, "--steps", "600")
    assert done.returncode == (0 if is_fixed else 1), done.stdout + done.stderr
    assert is_fixed or evidence in done.stdout


@pytest.mark.costly
def test_a_final_status_is_no_lock(wavetank, tmp_path):
    write_project(tmp_path, "fails for good")
    only = ("--invariant", "controller_completes_interrupted_reconcile")
    done = wavetank(*HUNT, *only, "--steps", "500")
    assert done.returncode == 0, done.stdout + done.stderr


@pytest.mark.costly
def test_the_renewals_of_its_lease_are_not_a_controllers_writes(wavetank, tmp_path):
    write_project(tmp_path, "never updates", is_fixed=True)
    done = wavetank(*HUNT, *MODELS["leader election"], "--steps", "300")
    assert done.returncode == 0, done.stdout + done.stderr


@pytest.mark.costly
def test_what_the_small_cluster_omits_causes_no_failure(wavetank, tmp_path):
    write_project(tmp_path, "reads what it does not watch", has_web=True)
    append(tmp_path / "mine.py", CLAIM)
    limits = ("--start-converged", "--faults", "refuse_write", "--user-operations", "apply")
    done = wavetank(*HUNT, *limits, "--steps", "500")
    assert done.returncode == 0, done.stdout + done.stderr


@pytest.mark.costly
def test_a_failure_that_needs_an_edit_and_an_omitted_object_is_dismissed(wavetank, tmp_path):
    write_project(tmp_path, "reads a workload for an edit", has_web=True)
    limits = ("--faults", "none", "--user-operations", "apply", "--steps", "300")
    done = wavetank(*HUNT, *limits)
    assert done.returncode == 0, done.stdout + done.stderr


@pytest.mark.costly
def test_a_controller_that_raises_only_in_the_recovery_phase_is_reported(wavetank, tmp_path):
    write_project(tmp_path, "raises on a timer")
    done = wavetank(*HUNT, "--steps", "200")
    assert done.returncode == 1, done.stdout + done.stderr
    assert "expired" in done.stdout


@pytest.mark.costly
def test_an_error_that_needs_running_pods_is_not_dismissed(wavetank, tmp_path):
    write_project(tmp_path, "raises for ready pods after an edit", has_web=True, owns="Deployment")
    done = wavetank(*HUNT, "--steps", "200")
    assert done.returncode == 1, done.stdout + done.stderr
    assert "resized" in done.stdout


NO_ERRORS = """
@history("kube", sees=(Answered,), by=("store-controller",))
def controller_gets_no_error(memory, answer):
    if not answer.response.ok:
        yield "a request has failed"
"""


@pytest.mark.costly
def test_a_history_of_the_users_begins_at_the_converged_start(wavetank, tmp_path):
    write_project(tmp_path, "never updates", is_fixed=True)
    append(tmp_path / "mine.py", NO_ERRORS)
    limits = ("--faults", "refuse_write", "--user-operations", "none", "--steps", "300")
    done = wavetank(*HUNT, *limits, "--start-converged")
    assert done.returncode == 0, done.stdout + done.stderr
    assert "a request has failed" in wavetank(*HUNT, *limits).stdout


@pytest.mark.costly
def test_the_trace_of_a_small_cluster_holds_after_the_fix(wavetank, tmp_path):
    write_project(tmp_path, "never updates", has_web=True)
    controller = tmp_path / "mine.py"
    append(controller, CLAIM)
    assert wavetank(*HUNT, "--start-converged", "--steps", "500").returncode == 1
    (trace,) = tmp_path.rglob("*.json")
    controller.write_text(controller.read_text().replace("FIXED = False", "FIXED = True"))
    done = wavetank("replay", str(trace), "--with", "mine.py")
    assert done.returncode == 0, done.stdout + done.stderr


@pytest.mark.parametrize(
    "request_for", [Get, Delete, List, lambda kind, key: Patch(kind, key, None)]
)
def test_a_request_takes_a_kind_as_a_view_does(request_for):
    assert request_for(ConfigMap, "default/a") == request_for("ConfigMap", "default/a")
    assert request_for(CustomKind("example.com/v1", "Store"), "a").kind == "Store.example.com"
    with pytest.raises(QueryError, match="expected a kind such as Pod"):
        request_for(int, "default/a")
