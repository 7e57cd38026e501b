"""What the final state of a run must be, and what may differ."""

import json
from base64 import b64encode

import pytest

from tests.programs.operators.support import (
    MAPS,
    SECRETS,
    SITES,
    WITH_PODS,
    hunt_for,
    run_creation_scenario,
    story_lines,
    write_fault,
)
from wavetank.core.traces.replay import replay
from wavetank.core.traces.trace_file import dump_trace, load_trace
from wavetank.invariants.served.state_comparison import (
    describe_final_differences,
    widen_expectation,
)
from wavetank.programs.operators.plan import OperatorPlan

pytestmark = pytest.mark.usefixtures("shared_fork_server")

SAME_END = "operator_converges_to_fault_free_state"


@pytest.mark.costly
def test_a_wrong_phase_is_reported_but_times_and_counters_are_not(tmp_path):
    source = """
    def reconcile(site):
        if "status" not in site:
            is_new = ask("POST", MAPS, child(site, "settings"))["code"] == 201
            set_status(
                site,
                phase="Running" if is_new else "Pending",
                since=time.strftime("%Y-%m-%dT%H:%M:%SZ"),
                epoch=time.time(),
                retries=int(not is_new),
            )
    """
    cluster = run_creation_scenario(
        hunt_for(tmp_path, source), write_fault(f"POST {MAPS}", "killed")
    ).cluster
    assert cluster.evidence(SAME_END) == (
        "Website default/home: status.phase is 'Pending' instead of 'Running'",
    )


@pytest.mark.slow
def test_random_names_and_passwords_are_accepted_but_a_duplicate_is_not(tmp_path):
    source = """
    def reconcile(site):
        if "status" not in site:
            ask("POST", MAPS, child(site, "first"))
            name = f"login-{secrets.token_hex(4)}"
            ask("POST", SECRETS, child(site, name, stringData={"password": secrets.token_hex(8)}))
            set_status(site, secret=name)
    """
    hunt = hunt_for(tmp_path, source)
    assert run_creation_scenario(hunt, write_fault(f"POST {MAPS}", "killed")).cluster.broken == ()
    (evidence,) = run_creation_scenario(
        hunt, write_fault(f"POST {SECRETS}", "killed")
    ).cluster.evidence(SAME_END)
    assert evidence.startswith("Secret default/login-") and "exists, but does not" in evidence


@pytest.mark.slow
def test_a_wrong_secret_is_reported_without_its_value(tmp_path):
    source = """
    def reconcile(site):
        is_new = ask("POST", MAPS, child(site, "first"))["code"] == 201
        value = "first-password" if is_new else "other-password"
        ask("POST", SECRETS, child(site, "login", stringData={"password": value}))
    """
    cluster = run_creation_scenario(
        hunt_for(tmp_path, source), write_fault(f"POST {MAPS}", "killed")
    ).cluster
    trace = cluster.trace(SAME_END)
    assert trace.evidence == ("Secret default/login: data.password differs from a fault-free run",)
    text = dump_trace(trace)
    assert "first-password" not in text and b64encode(b"first-password").decode() not in text
    assert replay(load_trace(text, "it")).outcome == "same"


def test_objects_with_a_generated_name_are_counted():
    one, two = ([["Job a/run-*", {}]] * count for count in (1, 2))
    assert [*describe_final_differences(one, two), *describe_final_differences(two, one)] == [
        "Job a/run-* exists 2 times, but once in a fault-free run",
        "Job a/run-* exists once, but 2 times in a fault-free run",
    ]


def test_objects_with_random_names_are_paired_by_content():
    def workers(*sizes, suffixes):
        return [
            [f"Pod a/w-{s}", {"size": n, "id": s}] for n, s in zip(sizes, suffixes, strict=True)
        ]

    expected = widen_expectation(
        workers(1, 2, suffixes=("x1", "y2")), workers(2, 1, suffixes=("x3", "z4"))
    )
    assert not list(describe_final_differences(expected, workers(2, 1, suffixes=("a", "b"))))
    assert list(describe_final_differences(expected, workers(2, 3, suffixes=("a", "b")))) == [
        "Pod a/w-b: size is 3 instead of 1"
    ]


@pytest.mark.costly
def test_a_timer_that_updates_the_status_has_converged(tmp_path):
    source = """
    def reconcile(site):
        set_status(site, checks=site.get("status", {}).get("checks", 0) + 1)
    """
    killed = write_fault(f"PATCH {SITES}/home/status", "killed", 60)
    assert (
        run_creation_scenario(hunt_for(tmp_path, source, controllers="*"), killed).cluster.broken
        == ()
    )


@pytest.mark.slow
def test_user_waits_for_a_deletion_delayed_by_a_fault(tmp_path):
    source = """
    def main():
        while True:
            for site in ask("GET", SITES + "?resourceVersion=0")["items"]:
                wanted = [] if "deletionTimestamp" in site["metadata"] else ["example.com/hold"]
                if site["metadata"].get("finalizers", []) != wanted:
                    ask("PATCH", SITES + "/home", {"metadata": {"finalizers": wanted}})
            time.sleep(30)
    """
    hunt = hunt_for(tmp_path, source)
    create, _, delete, _ = hunt.user.lifecycle()
    lagging = write_fault(f"PATCH {SITES}/home", "elsewhere", 600)
    outcome = hunt.judged(OperatorPlan(0, (create, delete, create)), (lagging,))
    assert "a user creates Website default/home and gets HTTP 409, and retries" in story_lines(
        outcome
    )
    assert outcome.cluster.broken == ()


@pytest.mark.slow
def test_a_conflict_is_a_real_write_that_only_a_precondition_notices(tmp_path):
    source = """
    def reconcile(site):
        if "labels" not in site["metadata"]:
            ask("PUT", SITES + "/home", {**site, "spec": {"replicas": 2, "seen": True}})
            ask("PATCH", SITES + "/home", {"metadata": {"labels": {"seen": "yes"}}})
    """
    conflicts = [write_fault(f"{verb} {SITES}/home", "conflict") for verb in ("PUT", "PATCH")]
    story = story_lines(run_creation_scenario(hunt_for(tmp_path, source), *conflicts))
    assert [line for line in story if line.startswith("the operator")] == [
        "the operator updates Website default/home and gets HTTP 409",
        'the operator patches Website default/home: metadata.labels.seen = "yes"',
    ]


@pytest.mark.slow
def test_a_status_without_its_subresource_raises_the_generation(tmp_path):
    manifests = tmp_path / "notes.yaml"
    names = {"kind": "Website", "plural": "websites"}
    schema = {"openAPIV3Schema": {"type": "object", "x-kubernetes-preserve-unknown-fields": True}}
    versions = [{"name": "v1", "served": True, "storage": True, "schema": schema}]
    definition = {
        "apiVersion": "apiextensions.k8s.io/v1",
        "kind": "CustomResourceDefinition",
        "metadata": {"name": "websites.example.com"},
        "spec": {
            "group": "example.com",
            "scope": "Namespaced",
            "names": names,
            "versions": versions,
        },
    }
    site = {"apiVersion": "example.com/v1", "kind": "Website", "metadata": {"name": "home"}}
    manifests.write_text(f"{json.dumps(definition)}\n{json.dumps(site)}\n")
    source = """
    def reconcile(site):
        ask("PATCH", SITES + "/home", {"status": {"phase": "Done"}})
        ask("PATCH", SITES + "/home", {"data": "outside the spec"})
    """
    cluster = run_creation_scenario(hunt_for(tmp_path, source, manifests)).cluster
    assert cluster.session.plane.objects("Website.example.com")[0].metadata.generation == 3
    assert cluster.broken == ()


@pytest.mark.costly
def test_operators_own_config_and_pods_are_not_violations(tmp_path):
    source = """
    PODS, labels = "/api/v1/namespaces/default/pods", {"app": "web"}
    ask("POST", MAPS, {"metadata": {"name": "operator-settings"}})

    def reconcile(site):
        pod = {"containers": [{"name": "web", "image": "web"}]}
        template = {"metadata": {"labels": labels}, "spec": pod}
        web = child(site, "web", spec={"selector": {"matchLabels": labels}, "template": template})
        if ask("POST", "/apis/apps/v1/namespaces/default/deployments", web)["code"] == 201:
            time.sleep(5)
            ask("DELETE", f"{PODS}/{ask('GET', PODS)['items'][0]['metadata']['name']}")
    """
    hunt = hunt_for(tmp_path, source, controllers=WITH_PODS)
    create, _, delete, _ = hunt.user.lifecycle()
    outcome = hunt.judged(OperatorPlan(0, (create, delete)), ())
    assert any(line.startswith("the operator deletes Pod") for line in story_lines(outcome))
    assert outcome.cluster.broken == ()
