"""The search finds cascades, explains them, and measures how much load a cluster survives."""

import pytest
from hypothesis.stateful import invariant, rule

from tests.docs.output import assert_documented
from tests.stateful.apps import brief_counterexample, counterexample, run_test
from tests.stateful.cascade_apps import HTTP, TCP, autoscaler, node, server
from tests.stateful.explanation.test_margins import sections
from tests.stateful.traffic_apps import manifest, write
from wavetank import Behaviour
from wavetank.stateful import KubeMachine, requests_succeed
from wavetank.stateful.pass_warnings import NothingTested

pytestmark = pytest.mark.costly


@pytest.fixture
def machine(tmp_path, whole_search):
    def build(documents, **options):
        defaults = {
            "manifests": write(tmp_path, documents),
            "start_converged": True,
            "faults": {"container_crashes": 1},
            "user_operations": [],
            "vary": (),
            "fix_seconds": 0,
            "max_disturbances": 1,
        }
        if "answers" not in options:
            name = documents[0]["metadata"]["name"]
            defaults["answers"] = requests_succeed(name, allow_partial=True)
        return type("App", (KubeMachine,), defaults | options)

    return build


def report(failing, find=counterexample):
    found = sections(find(failing))
    return "".join(f"  {title}:\n" + "".join(f"    {e}\n" for e in found[title]) for title in found)


def brief_report(failing):
    return report(failing, brief_counterexample)


def peak(cpu):
    def peak(self):
        self.kubectl.set_load("api", cpu=cpu)

    return {"peak": rule()(peak), "faults": {}}


def test_one_crash_overloads_the_other_pods_for_good(machine):
    probe = HTTP | {"initialDelaySeconds": 60}
    options = {"cpu_load": {"api": "1200m"}, "behaviours": {"api:1": Behaviour(opens_after=50)}}
    assert_documented(report(machine(server(livenessProbe=probe), **options)))
    run_test(machine(server(replicas=4, livenessProbe=probe), **options))


@pytest.mark.usefixtures("only_singles")
def test_a_low_limit_does_not_carry_the_peak(machine):
    text = report(machine(server(limit="250m"), fix_seconds=60, **peak("1200m")))
    assert "needs 400m of CPU (1200m over 3 Ready pods), but its limit is 250m" in text
    assert "triggered by: a user patches Deployment default/api" in text
    assert "its pods (3 × 250m) cannot carry 1200m" in text
    assert "Deployment api: a CPU limit of 600m" in text


def quota(**hard):
    return manifest("v1", "ResourceQuota", "quota", {"hard": hard})


@pytest.mark.usefixtures("only_singles")
def test_a_pod_on_a_busy_node_gets_a_cpu_request(machine):
    small, large = ({"requests": {"cpu": each}} for each in ("100m", "500m"))
    documents = [
        *server("api", 1, resources=small),
        *server("other", 1, resources=large),
        node("3"),
    ]
    loads = {"cpu_load": {"api": "100m", "other": "3"}, **peak("700m")}
    documents[2]["spec"]["template"]["spec"]["containers"][0]["readinessProbe"] = TCP
    assert "a CPU request of 1050m" in brief_report(machine(documents, fix_seconds=3600, **loads))


@pytest.mark.parametrize(
    ("limits", "fix"),
    [({}, "5 replicas"), ({"pods": "4"}, "a longer probe timeout (timeoutSeconds: 8)")],
)
@pytest.mark.usefixtures("only_singles")
def test_pods_that_may_not_have_more_cpu_get_other_remedies(machine, limits, fix):
    most = {"limits": [{"type": "Container", "max": {"cpu": "500m"}}]}
    documents = [*server(replicas=2), manifest("v1", "LimitRange", "most", most), quota(**limits)]
    assert fix in brief_report(machine(documents, fix_seconds=3600, **peak("2100m")))


@pytest.mark.usefixtures("only_singles")
def test_set_load_is_undecided_if_only_an_autoscaler_notices_an_overload(machine):
    documents = [*server(replicas=1), autoscaler(2)]
    with pytest.raises(NothingTested, match="only their autoscaler notices; declare cpu_load"):
        run_test(machine(documents, **peak("9")))


def test_a_cluster_recovers_when_the_peak_has_gone(machine):
    text = report(machine(server(), cpu_load={"api": "900m"}, **peak("2")))
    assert "with the load of api back at 900m, Deployment api recovers in" in text


def test_a_claim_about_every_request_fails_without_any_probe(machine):
    strict = {"answers": requests_succeed("api", within=10), "cpu_load": {"api": "1200m"}}
    options = {"faults": {}, "user_operations": ["delete_pod"], "max_user_operations": 1}
    documents = server(readinessProbe={"tcpSocket": {"port": 8080}})
    text = brief_report(machine(documents, durations={"startup": 30}, **strict, **options))
    assert "was overloaded: it needs 600m of CPU" in text
    assert "triggered by: a user deletes" in text


def test_a_cache_takes_down_its_clients_and_theirs(machine):
    documents = [*server("web", 2), *server("api", 2, livenessProbe=HTTP), *server("cache", 1)]
    options = {"durations": {"cache": {"startup": 100}}}
    needs = {"web": "api", "api": {"readiness": "cache"}}
    cause = sections(brief_counterexample(machine(documents, probe_needs=needs, **options)))[
        "Cause"
    ]
    assert "fails its readiness probe, which needs api" in cause[1]
    assert "fails its readiness probe, which needs cache" in cause[2]
    assert cause[3].startswith("cache-1-1 exited")
    assert cause[4] == "triggered by: a container of pod default/cache-1-1 crashes"


def test_a_slice_of_a_large_cluster_has_the_cache(machine):
    others = [each for n in range(8) for each in server(f"other{n}", 2, limit=None)]
    documents = [*server("web", 2), *others, *server("cache", 1)]
    options = {"durations": {"cache": {"startup": 100}}, "probe_needs": {"web": "cache"}}
    assert "which needs cache" in brief_report(machine(documents, **options))


def test_two_starts_wait_for_each_other(machine):
    documents = [*server("web", 1, startupProbe=HTTP), *server("api", 1)]
    options = {"probe_needs": {"web": {"startup": "api"}, "api": "web"}, "faults": {}}

    def restart_both(self):
        for replicas in (0, 1):
            for name in ("web", "api"):
                self.kubectl.scale(name, replicas)
            self.run_for(5)

    options |= {"restart_both": rule()(restart_both), "answers": requests_succeed("web", within=90)}
    text = report(machine(documents, **options))
    assert "startup probe, which needs api" in text and "the start waits for itself" in text
    assert "does not recover within 15 minutes" in text


@pytest.mark.usefixtures("only_singles")
def test_a_pass_reports_the_highest_load_for_each_disturbance(machine):
    def a_pod_serves(self):
        assert self.state.serving_pods("api")

    options = {"cpu_load": {"api": "750m"}, "faults": {"crash_node": 1}, "margins": True}
    options |= {"answers": invariant()(a_pod_serves), "max_disturbances": 1}
    assert_documented(run_test(machine(server()[:1], **options)))
