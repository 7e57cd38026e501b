"""A ``Behaviour`` or an annotation changes only what it names, and only for its container."""

import json
import re

import pytest

from tests.stateful.apps import action_type_names, brief_counterexample
from tests.support.old_rules import defaults_of_format
from wavetank import Behaviour
from wavetank.core.errors import BadInput
from wavetank.core.models import model_named
from wavetank.model.cluster.containers import Overload
from wavetank.stateful import KubeMachine, requests_succeed
from wavetank.stateful.options.setup import load_machine_setup
from wavetank.stateful.pass_warnings import causes_of

SLOW = {"startup": 20, "shutdown": 7}
INSTANT = {"startup": 0, "shutdown": 0}
TCP = {"tcpSocket": {"port": 8080}, "periodSeconds": 1}
HTTP = {"httpGet": {"port": 8080}, "periodSeconds": 1}


@pytest.fixture
def manifest(tmp_path):
    """Write a Deployment whose containers ``web`` and ``worker`` have one image."""

    def write(probe=HTTP, name="web.yaml", **declared):
        annotations = {f"behaviour.wavetank.dev/{key}": text for key, text in declared.items()}
        web = {"name": "web", "image": "web:1", "ports": [{"containerPort": 8080}]}
        template = {
            "metadata": {"labels": {"app": "web"}, "annotations": annotations},
            "spec": {
                "containers": [
                    web | {"readinessProbe": probe},
                    {"name": "worker", "image": "web:1"},
                ]
            },
        }
        spec = {"selector": {"matchLabels": {"app": "web"}}, "template": template}
        ports = {"selector": {"app": "web"}, "ports": [{"port": 80, "targetPort": 8080}]}
        objects = (
            {"apiVersion": "apps/v1", "kind": "Deployment", "spec": spec},
            {"apiVersion": "v1", "kind": "Service", "spec": ports},
        )
        texts = (json.dumps(each | {"metadata": {"name": "web"}}) for each in objects)
        (tmp_path / name).write_text("\n---\n".join(texts))
        return tmp_path / name

    return write


def times_of_new_pod(cluster):
    """Return the start-up and the shutdown of each container of the pod that starts next."""
    cluster.run_for(5)
    sandboxes = [e for machine in cluster.state.machines.values() for e in machine.pods.values()]
    newest = max(sandboxes, key=lambda each: each.start_time)
    return [(run.behaviour.opens_after, run.behaviour.stops_in) for run in newest.containers]


@pytest.mark.slow
@pytest.mark.parametrize(
    ("annotations", "behaviours", "expected"),
    [
        ({}, {"web:1": Behaviour(memory="100Mi")}, [(20, 7), (20, 7)]),
        ({}, {"web:1": Behaviour(opens_after=0)}, [(0, 7), (0, 7)]),
        ({}, {"web/worker": Behaviour(stops_in=0)}, [(20, 7), (20, 0)]),
        ({}, {"default/web/web": Behaviour(opens_after=3)}, [(3, 7), (20, 7)]),
        ({"web": "memory=100Mi"}, {}, [(20, 7), (20, 7)]),
        ({"web": "opens_after=0", "worker": "stops_in=None"}, {}, [(0, 7), (20, None)]),
        ({"web": "serves_after=4"}, {}, [(4, 7), (20, 7)]),
        (
            {"web": "opens_after=1 stops_in=1"},
            {"web:1": Behaviour(stops_in=2), "web/worker": Behaviour(stops_in=3)},
            [(1, 2), (20, 3)],
        ),
    ],
)
def test_undeclared_durations_stay(tank_simulation, manifest, annotations, behaviours, expected):
    options = {"behaviours": behaviours, "durations": SLOW, "start_converged": False}
    assert times_of_new_pod(tank_simulation(manifest(**annotations), **options)) == expected


@pytest.mark.slow
def test_the_annotation_of_an_applied_manifest_is_read(tank_simulation, manifest):
    cluster = tank_simulation(manifest())
    cluster.run_for(1)
    cluster.kubectl.apply(manifest(name="next.yaml", web="opens_after=9"))
    assert times_of_new_pod(cluster) == [(9, 0), (0, 0)]


@pytest.mark.slow
def test_a_converged_start_waits_for_a_long_declared_start_up(tank_simulation, manifest):
    assert tank_simulation(manifest(web="opens_after=400")).state.serving_pods("web")


@pytest.mark.slow
def test_a_bad_release_does_not_do_what_its_annotation_declares(tank_simulation, manifest):
    cluster = tank_simulation(manifest(web="memory=100Mi"))
    cluster.kubectl.set_image("web", "web:1-bad")
    cluster.run_for(30)
    assert [pod.spec.containers[0].image for pod in cluster.state.serving_pods("web")] == ["web:1"]


def test_only_a_duration_that_a_behaviour_names_is_refused(tank_simulation, manifest):
    behaviours = {"web:1": Behaviour(opens_after=3)}
    tank_simulation(manifest(), behaviours=behaviours, durations={"web": {"shutdown": 5}})
    with pytest.raises(BadInput, match="takes no 'startup'"):
        tank_simulation(manifest(), behaviours=behaviours, durations={"web": {"startup": 5}})


@pytest.mark.slow
def test_the_durations_of_a_workload_override_its_annotation(tank_simulation, manifest):
    durations = {"web": {"startup": 20, "accepts_after_sigterm": False}}
    path = manifest(web="opens_after=3 stops_in=4", worker="opens_after=1 stops_in=2")
    cluster = tank_simulation(path, durations=durations, start_converged=False)
    assert times_of_new_pod(cluster) == [(20, 4), (20, 2)]


def test_a_declared_shutdown_keeps_what_the_durations_say_of_sigterm(tank_simulation, manifest):
    durations = {"accepts_after_sigterm": False}
    cluster = tank_simulation(manifest(web="stops_in=4"), durations=durations)
    (sandbox,) = (e for machine in cluster.state.machines.values() for e in machine.pods.values())
    assert sandbox.containers[0].behaviour.accepts_after_sigterm is False


def test_an_invalid_annotation_is_a_warning_that_names_its_file(tank_simulation, manifest):
    cluster = tank_simulation(manifest(web="stops_in=never"))
    cluster.kubectl.apply(manifest(name="next.yaml", db="memory=1"))
    applied, initial = sorted(causes_of(type(cluster)), key=lambda cause: "never" in cause)
    assert re.search(r"web\.yaml.*1.*have no effect.*expected an integer, or None", initial)
    assert "no such container" in applied
    assert cluster.state.pods_of("web")
    causes_of(type(cluster)).clear()


@pytest.mark.slow
@pytest.mark.parametrize("probe", [HTTP, None])
@pytest.mark.parametrize("declared", ["memory=100Mi", "opens_after=2"])
def test_a_declared_pod_can_lose_readiness(tank_simulation, manifest, probe, declared):
    cluster = tank_simulation(manifest(probe, web=declared), durations=INSTANT, check_model=True)
    cluster.run_for(5)
    assert cluster.inject("lose_readiness")
    cluster.run_for(30)
    assert not any(pod.status.ready for pod in cluster.state.pods_of("web"))
    cluster.heal()
    cluster.run_for(10 if probe else 0)
    assert cluster.state.serving_pods("web")


@pytest.mark.costly
def test_the_search_makes_a_declared_pod_unready(manifest):
    class Web(KubeMachine):
        manifests = manifest(web="memory=100Mi")
        faults = {"lose_readiness": 1, "container_crashes": 0}
        user_operations = ()
        start_converged = True
        available = requests_succeed("web")

    assert "LoseReadiness" in action_type_names(brief_counterexample(Web))


@pytest.mark.parametrize("declared", [{}, {"web": "memory=100Mi"}])
def test_too_few_ready_pods_overload_a_declared_pod(tank_simulation, manifest, declared):
    path = manifest(**declared)
    needing = '"annotations": {"wavetank.dev/pods-needed": "2"' + ", " * bool(declared)
    live = f'"livenessProbe": {json.dumps(HTTP)}, "readinessProbe"'
    text = path.read_text().replace('"annotations": {', needing)
    path.write_text(text.replace('"readinessProbe"', live))
    cluster = tank_simulation(path)
    (pod,) = cluster.state.pods_of("web")
    overload = Overload(f"default/{pod.metadata.name}")
    assert model_named("kube").why_not(cluster.state, overload) is None


def test_the_summary_names_what_is_declared(manifest):
    class Web(KubeMachine):
        manifests = manifest(web="memory=1Mi", worker="opens_after=90")

    assumed = load_machine_setup(Web).assumptions.describe_ranges()
    assert assumed.startswith("start-up 0 to 30 s, shutdown 0 to 30 s")
    assert assumed.endswith("except that a Behaviour sets start-up for web/worker")


def test_the_summary_names_what_is_declared_for_pods_that_the_test_creates(tmp_path):
    settings = tmp_path / "settings.yaml"
    settings.write_text("{apiVersion: v1, kind: ConfigMap, metadata: {name: settings}}")

    class Launcher(KubeMachine):
        manifests = settings
        behaviours = {"etl:1": Behaviour(ends_after=40), "quiet:1": Behaviour(logs=["hello"])}

    assumed = load_machine_setup(Launcher).assumptions.describe_ranges()
    assert assumed.endswith("except that a Behaviour sets a Job's run for etl:1")


def test_an_old_trace_keeps_whole_behaviours_and_ignores_annotations(manifest):
    class Web(KubeMachine):
        manifests = manifest(web="opens_after=90")
        behaviours = {"web:1": Behaviour(memory=1)}

    config = load_machine_setup(Web, defaults_of_format(8)).start.config
    assert dict(config.behaviours) == Web.behaviours


def test_a_converged_start_waits_until_a_ready_container_serves(tank_simulation, manifest):
    cluster = tank_simulation(manifest(TCP, web="opens_after=1 serves_after=60"))
    assert not cluster.state.failing_requests("web")


@pytest.mark.costly
def test_a_tcp_probe_passes_before_the_container_serves(tank_simulation, manifest):
    def roll_out(probe):
        path = manifest(probe, web="opens_after=1 serves_after=12 stops_in=0")
        cluster = tank_simulation(path, check_model=True)
        cluster.claim(requests_succeed("web", within=5))
        cluster.kubectl.rollout_restart("web")
        cluster.run_for(40)

    roll_out(HTTP)
    with pytest.raises(AssertionError, match="does not serve on port 8080 for another"):
        roll_out(TCP)
