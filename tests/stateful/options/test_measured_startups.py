"""A start-up that a dump shows counts in tests and in ``check --from``, whatever a probe allows."""

import pytest
import yaml
from hypothesis.stateful import rule

from tests.manifests.inventory.test_startup_times import START, dumped_pod
from tests.report.explanation.scenarios import node, service, workload
from tests.stateful.apps import run_test, violated_claim
from wavetank.cli import main
from wavetank.model.api.times import format_time
from wavetank.stateful import KubeMachine, WeakPassWarning, operations_finish

pytestmark = [pytest.mark.slow, pytest.mark.usefixtures("whole_search", "only_singles")]

HTTP = {"httpGet": {"path": "/", "port": 8080}}
READY = {"readinessProbe": HTTP}
DELAYED = {"readinessProbe": HTTP | {"initialDelaySeconds": 85}}
LIVE = {"livenessProbe": HTTP}


def web(probes, proxy=None):
    found = workload("web", 1, probes)
    if proxy is not None:
        containers = found["spec"]["template"]["spec"]["containers"]
        containers.append({"name": "proxy", "image": "proxy:1", **proxy})
    return found


def write_dump(folder, old, *others, desired=None):
    """The workload's pod was ready after 90 s. ``desired`` is a workload to list instead."""
    pod = dumped_pod("web-5d-a", 90, old["spec"]["template"]["spec"]["containers"])
    pod["metadata"]["labels"]["app"] = "web"
    pod["metadata"]["namespace"] = "default"
    pod["spec"]["nodeName"] = "n1"
    objects = [desired or old, pod, service("web"), *others]
    (folder / "dump.yaml").write_text(yaml.safe_dump_all(objects))
    return str(folder / "dump.yaml")


def releasing(dump, new):
    class Release(KubeMachine):
        manifests = dump
        start_converged = True
        faults = {}
        user_operations = []
        vary = ["durations"]
        durations = {"shutdown": 0}
        max_disturbances = 1
        ends = operations_finish()

        @rule()
        def release(self):
            self.kubectl.apply(new)

    return Release


@pytest.mark.costly
@pytest.mark.parametrize("nodes", [[node("n1")], []], ids=["nodes", "no nodes"])
def test_a_new_probe_does_not_shorten_it(tmp_path, nodes):
    dump = write_dump(tmp_path, web(READY), *nodes)
    assert violated_claim(releasing(dump, web(READY | LIVE))) == "ends"


@pytest.mark.costly
def test_the_probe_of_another_container_does_not_shorten_it(tmp_path):
    dump = write_dump(tmp_path, web(READY, proxy=LIVE), node("n1"))
    assert violated_claim(releasing(dump, web(READY | LIVE, proxy=LIVE))) == "ends"


@pytest.mark.costly
def test_it_is_not_that_of_a_container_without_a_readiness_probe(tmp_path):
    dump = write_dump(tmp_path, web(READY, proxy={}), node("n1"))
    assert "start-up 0 to 90 s" in run_test(releasing(dump, web(READY, proxy=LIVE)))


@pytest.mark.costly
def test_an_initial_delay_is_no_start_up(tmp_path):
    dump = write_dump(tmp_path, web(DELAYED), node("n1"))
    assert "start-up 0 to 30 s" in run_test(releasing(dump, web(DELAYED | LIVE)))


@pytest.mark.costly
def test_a_test_with_instant_containers_warns_of_a_deadly_probe(tmp_path):
    machine = releasing(write_dump(tmp_path, web(READY), node("n1")), web(READY | LIVE))
    with pytest.warns(WeakPassWarning, match="the dump shows that web needs 90 s to start"):
        run_test(type("Instant", (machine,), {"vary": ()}))


@pytest.mark.parametrize("nodes", [[node("n1")], []], ids=["nodes", "no nodes"])
def test_it_also_warns_if_the_manifests_have_that_probe(tmp_path, nodes):
    dump = write_dump(tmp_path, web(READY), *nodes, desired=web(READY | LIVE))
    options = {"vary": (), "release": None, "user_operations": ["rollout_restart"]}
    with pytest.warns(WeakPassWarning) as caught:
        run_test(type("Instant", (releasing(dump, None),), options))
    assert any("web needs 90 s to start" in str(each.message) for each in caught)


@pytest.mark.parametrize(
    ("old", "durations", "is_slow"),
    [(READY, {}, True), (READY, {"startup": 5}, False), (DELAYED, {}, False)],
    ids=["measured", "declared", "initial delay"],
)
def test_a_plain_test_takes_a_measured_start_up(tank_simulation, tmp_path, old, durations, is_slow):
    cluster = tank_simulation(write_dump(tmp_path, web(old), node("n1")), durations=durations)
    cluster.kubectl.apply(workload("web", 2, {"readinessProbe": HTTP | {"initialDelaySeconds": 0}}))
    cluster.run_for(80)
    assert len(cluster.state.ready_pods("web")) == (1 if is_slow else 2)
    cluster.run_for(20)
    assert len(cluster.state.ready_pods("web")) == 2


def test_a_new_probe_restarts_the_container_of_a_plain_test(tank_simulation, tmp_path):
    cluster = tank_simulation(write_dump(tmp_path, web(READY), node("n1")))
    cluster.kubectl.apply(web(READY | LIVE))
    assert not cluster.kubectl.rollout_status("web", timeout=200)


@pytest.mark.costly
@pytest.mark.parametrize(
    ("old", "new", "code"),
    [
        (web(READY), web(READY | LIVE), 1),
        (web(READY), web(READY | {"startupProbe": HTTP | {"failureThreshold": 5}}), 1),
        (web(READY), web(READY | LIVE | {"startupProbe": HTTP | {"failureThreshold": 12}}), 0),
        (web(DELAYED), web(DELAYED | LIVE), 0),
        (web(READY, proxy={}), web(READY, proxy=LIVE), 0),
    ],
    ids=["liveness", "startup", "long enough", "initial delay", "other container"],
)
def test_check_from_a_dump_uses_it(tmp_path, monkeypatch, capsys, old, new, code):
    monkeypatch.chdir(tmp_path)
    (tmp_path / "new.yaml").write_text(yaml.safe_dump_all([new, service("web")]))
    dump = write_dump(tmp_path, old)
    assert main(["check", "new.yaml", "--from", dump, "--quick"]) == code
    assert ("was ready after 90 seconds" in capsys.readouterr().out) == bool(code)


@pytest.mark.costly
def test_a_renamed_container_keeps_it_in_a_test(tank_simulation, tmp_path):
    cluster = tank_simulation(write_dump(tmp_path, web(READY), node("n1")))
    renamed = web(READY | LIVE)
    renamed["spec"]["template"]["spec"]["containers"][0]["name"] = "server"
    cluster.kubectl.apply(web(READY))  # without this record, the next apply removes nothing
    cluster.kubectl.apply(renamed)
    assert not cluster.kubectl.rollout_status("web", timeout=200)


@pytest.mark.costly
def test_a_recovery_after_the_rollout_fails_neither_check_nor_a_test(tmp_path, monkeypatch, capsys):
    monkeypatch.chdir(tmp_path)
    progress = {"type": "Progressing", "status": "True", "reason": "NewReplicaSetAvailable"}
    status = {"conditions": [progress | {"lastUpdateTime": format_time(START + 12)}]}
    dump = write_dump(tmp_path, web(READY) | {"status": status}, node("n1"))
    said = "not counted as a start-up: 90 s of pod default/web-5d-a"
    assert said in run_test(releasing(dump, web(READY | LIVE)))
    (tmp_path / "new.yaml").write_text(yaml.safe_dump_all([web(READY | LIVE), service("web")]))
    assert main(["check", "new.yaml", "--from", dump, "--quick"]) == 0
    assert said in capsys.readouterr().out
