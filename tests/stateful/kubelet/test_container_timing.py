"""The seconds around a container's start, its probes and its stop, as real nodes have them."""

import pytest
from hypothesis import settings
from hypothesis.stateful import precondition, rule

from tests.stateful.traffic_apps import app, write
from wavetank import Behaviour
from wavetank.core.errors import BadInput
from wavetank.stateful import KubeMachine, requests_succeed

TCP, HTTP = {"tcpSocket": {"port": 8080}}, {"httpGet": {"port": 8080}}
FAST = TCP | {"periodSeconds": 2}
SIDECAR = {"initContainers": [{"name": "log", "image": "log:1", "restartPolicy": "Always"}]}


def web(replicas=1, sleep=0, pod=(), **container):
    documents = app(replicas=replicas, sleep=sleep, probe=False)
    spec = documents[0]["spec"]["template"]["spec"]
    spec["containers"][0] |= container
    spec |= dict(pod)
    return documents


@pytest.fixture
def start(tank_simulation, tmp_path):
    return lambda documents, **options: tank_simulation(write(tmp_path, documents), **options)


def seconds_until(cluster, condition, within=200):
    began = cluster.state.clock
    return cluster.state.clock - began if cluster.run_until(condition, within=within) else None


def runs(state):
    return [r for m in state.machines.values() for s in m.pods.values() for r in s.containers]


def running(state):
    return {each.name for each in runs(state) if each.state == "running"}


def restarts(state):
    return sum(each.restarts for each in runs(state))


def scaled_up(cluster):
    cluster.kubectl.scale("web", 1)
    return cluster


def delete_a_pod(cluster, **options):
    cluster.kubectl.delete(pod := cluster.state.pods_of("web")[0], **options)
    return pod


def is_ready(state):
    return state.ready_pods("web")


@pytest.mark.slow
@pytest.mark.parametrize(
    ("options", "seconds"),
    [
        ({}, 0),
        ({"behaviours": {"web:1": Behaviour(memory="1Mi")}}, 0),
        ({"durations": {"endpoints": 1}}, 3),
        ({"behaviours": {"web:1": Behaviour(stops_in=1)}}, 3),
        ({"durations": {"endpoints": 1, "creation": 0}}, 0),
        ({"durations": {"web": {"creation": 45}}, "behaviours": {"web:1": Behaviour()}}, 45),
    ],
)
def test_creating_a_container_takes_time_if_any_timing_is_declared(start, options, seconds):
    assert seconds_until(scaled_up(start(web(0), **options)), running) == seconds


@pytest.mark.slow
def test_a_container_after_a_sidecar_takes_a_second_more(start):
    cluster = scaled_up(start(web(0, pod=SIDECAR), durations={"creation": 2}))
    assert seconds_until(cluster, running) == 2
    assert seconds_until(cluster, lambda state: "web" in running(state)) == 1


@pytest.mark.slow
def test_a_pod_that_is_deleted_during_its_creation_goes_at_once(start):
    cluster = scaled_up(start(web(0, sleep=9), durations={"creation": 5}))
    cluster.run_for(2)
    cluster.kubectl.scale("web", 0)
    assert seconds_until(cluster, lambda state: not state.objects("Pod")) == 0


@pytest.mark.slow
@pytest.mark.parametrize(("phase", "seconds"), [("early", 13), ("usual", 20), ("late", 22)])
def test_the_phase_of_a_startup_probe_decides_when_a_pod_is_ready(start, phase, seconds):
    """Any phase is possible. Real nodes took 21 s."""
    durations = {"startup": 10, "probe_phase": phase}
    cluster = start(web(0, startupProbe=TCP, readinessProbe=FAST), durations=durations)
    assert seconds_until(scaled_up(cluster), is_ready) == seconds


SLOW_LIVENESS = HTTP | {"initialDelaySeconds": 15, "periodSeconds": 30, "failureThreshold": 2}


@pytest.mark.costly
@pytest.mark.parametrize(
    ("probe", "startup", "restarting_phases"),
    [(TCP, 20, ()), (TCP, 24, ("early", "late")), (SLOW_LIVENESS, 58, ("usual", "late"))],
)
@pytest.mark.parametrize("phase", ["early", "usual", "late"])
def test_the_phase_of_a_liveness_probe_decides_on_a_restart(
    start, probe, startup, restarting_phases, phase
):
    cluster = start(
        web(0, livenessProbe=probe), durations={"startup": startup, "probe_phase": phase}
    )
    is_restarted = seconds_until(scaled_up(cluster), restarts, 70) is not None
    assert is_restarted == (phase in restarting_phases)


@pytest.mark.slow
@pytest.mark.parametrize(
    ("probe", "behaviour", "seconds"),
    [
        (TCP, {"hangs_after": 30}, None),
        (TCP, {"closes_after": 30}, 50),
        (HTTP, {"hangs_after": 30}, 51),
        (HTTP | {"periodSeconds": 5, "timeoutSeconds": 20}, {"hangs_after": 30}, 90),
        (HTTP | {"periodSeconds": 5, "timeoutSeconds": 20}, {"closes_after": 30}, 40),
    ],
)
def test_a_probe_of_a_hung_process_connects_and_waits(start, probe, behaviour, seconds):
    cluster = start(web(0, readinessProbe=probe), behaviours={"web:1": Behaviour(**behaviour)})
    cluster.kubectl.scale("web", 1)
    assert cluster.run_until(is_ready, within=3)
    assert seconds_until(cluster, lambda state: not is_ready(state), 100) == seconds


@pytest.mark.slow
def test_a_restart_after_a_failed_probe_backs_off_from_the_exit_before(start):
    behaviours = {"web:1": Behaviour(opens_after=60)}
    cluster = scaled_up(start(web(0, livenessProbe=FAST), behaviours=behaviours))
    waits = []
    for _ in range(3):
        assert cluster.run_until(running, within=30)
        assert cluster.run_until(lambda state: not running(state), within=30)
        waits.append(seconds_until(cluster, running))
    assert waits == [1, 1, 11]


@pytest.mark.slow
@pytest.mark.parametrize(
    ("sleep", "stops_in", "seconds"), [(0, 0, 0), (15, 0, 1), (0, None, 2), (15, None, 3)]
)
def test_a_force_deleted_pod_has_a_second_for_its_hook_and_two_after_sigterm(
    start, sleep, stops_in, seconds
):
    behaviours = {"web:1": Behaviour(stops_in=stops_in)}
    cluster = start(web(sleep=sleep), behaviours=behaviours, durations={"creation": 9})
    delete_a_pod(cluster, force=True)
    assert seconds_until(cluster, lambda state: not running(state)) == seconds


@pytest.mark.slow
@pytest.mark.parametrize(("lag", "fails"), [(1, False), (2, True)])
def test_the_hook_of_a_force_deleted_pod_covers_only_quick_endpoints(start, lag, fails):
    cluster = start(web(2, sleep=15, readinessProbe=TCP), durations={"endpoints": lag})
    delete_a_pod(cluster, force=True)
    assert bool(cluster.run_until(lambda s: s.failing_requests("web"), within=9)) == fails


@pytest.mark.slow
def test_a_force_deleted_pod_leaves_its_room_to_its_namesake(start):
    workload, service = web(resources={"requests": {"cpu": 3}})
    workload["kind"] = "StatefulSet"
    del workload["spec"]["strategy"]
    room = {"allocatable": {"cpu": 4, "memory": "1Gi", "pods": 1}}
    node = {"apiVersion": "v1", "kind": "Node", "metadata": {"name": "n1"}, "status": room}
    behaviours = {"web:1": Behaviour(stops_in=None)}
    cluster = start([node, workload, service], behaviours=behaviours, durations={"creation": 1})
    delete_a_pod(cluster, force=True)
    cluster.run_for(1)
    assert [each.state for each in runs(cluster.state)] == ["running", "running"]
    cluster.run_for(1)
    assert len(runs(cluster.state)) == len(cluster.state.ready_pods("web")) == 1


@pytest.mark.slow
@pytest.mark.parametrize(("pod", "grace", "seconds"), [({}, 1, 2), ({}, 8, 8), (SIDECAR, 8, 10)])
def test_every_container_has_two_seconds_after_sigterm(start, pod, grace, seconds):
    images = ("web:1", "log:1") if pod else ("web:1",)
    documents = web(pod=pod | {"terminationGracePeriodSeconds": grace})
    cluster = start(documents, behaviours=dict.fromkeys(images, Behaviour(stops_in=None)))
    cluster.kubectl.scale("web", 0)
    assert seconds_until(cluster, lambda state: not state.objects("Pod")) == seconds


@pytest.mark.slow
def test_only_a_probe_notices_an_exit_in_a_terminating_pod(start):
    behaviours = {"log:1": Behaviour(ports=(9001,), stops_in=20)}
    cluster = start(web(sleep=5, pod=SIDECAR, readinessProbe=FAST), behaviours=behaviours)
    name = delete_a_pod(cluster).metadata.name
    assert seconds_until(cluster, lambda state: not state.get("Pod", name).status.ready) in (9, 10)


@pytest.mark.parametrize("phase", [1, "soon", ["early", "late"]])
def test_an_unknown_probe_phase_is_an_error(start, phase):
    with pytest.raises(
        BadInput, match="web: probe_phase: expected one of 'early', 'late', 'usual'"
    ):
        start(web(), durations={"web": {"probe_phase": phase}})


def run_machine(tmp_path, documents, claim=None, **options):
    @precondition(lambda self: not self.has_deleted)
    @rule()
    def delete(self):
        self.has_deleted = delete_a_pod(self)

    body = {
        "manifests": write(tmp_path, documents),
        "start_converged": True,
        "faults": {},
        "user_operations": (),
        "has_deleted": False,
        "delete": delete,
        "max_disturbances": 1,
        "fix_seconds": 0,
        "vary": ("durations",),
        "holds": requests_succeed("web") if claim is None else claim,
    }
    case = type("Web", (KubeMachine,), body | options).TestCase()
    case.settings = settings(case.settings, max_examples=1, stateful_step_count=30, database=None)
    case.runTest()


def explanation_of_failure(*arguments, **options):
    with pytest.raises(AssertionError) as caught:
        run_machine(*arguments, **options)
    return " ".join("\n".join(caught.value.__notes__).split())


@pytest.mark.costly
def test_a_machine_tries_a_slow_creation(tmp_path):
    documents = web(sleep=6, readinessProbe=TCP | {"periodSeconds": 1})
    durations = {"startup": 3, "endpoints": 1}
    text = explanation_of_failure(tmp_path, documents, durations=durations)
    assert "container creation 4 s" in text
    assert "this timeline passes if the containers of web are created in under 3 s" in text
    run_machine(tmp_path, documents, durations=durations, vary=())


@pytest.mark.costly
@pytest.mark.parametrize(
    "options",
    [{"durations": {"startup": 10}}, {"behaviours": {"web:1": Behaviour(opens_after=10)}}],
)
def test_a_machine_tries_late_probes(tmp_path, options):
    documents = web(sleep=18, startupProbe=TCP, readinessProbe=FAST)
    assert "probe phase late" in explanation_of_failure(tmp_path, documents, **options)


@pytest.mark.costly
@pytest.mark.parametrize(
    ("probe", "startup", "phase"), [(TCP, 24, "early"), (SLOW_LIVENESS, 58, "late")]
)
def test_a_machine_names_the_phase_with_which_a_probe_restarts(tmp_path, probe, startup, phase):
    documents = web(livenessProbe=probe, readinessProbe=FAST)
    claim = requests_succeed("web", within=90)
    text = explanation_of_failure(tmp_path, documents, claim, durations={"startup": startup})
    assert f"probe phase {phase}" in text
    assert "at some phases of the probe's timer" in text
