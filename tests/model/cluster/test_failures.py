"""What goes wrong, and how it is healed."""

from __future__ import annotations

from attrs import evolve

from wavetank.model.apiserver.requests import Delete
from wavetank.model.client.observed import Answered
from wavetank.model.cluster.clock import PassTime
from wavetank.model.cluster.failures import (
    BreakWatch,
    Crash,
    CrashNode,
    CutNode,
    HealNode,
    LoseAnswer,
    RefuseWrite,
    SkewClock,
    SlowAnswer,
)
from wavetank.model.cluster.process_actions import (
    CatchUp,
    Receive,
    ReceiveAnswer,
    Reconcile,
    Relist,
    Restart,
    Send,
)
from wavetank.model.cluster.users import DeletePod, Scale
from wavetank.model.machines.observed import PodStopped


def test_a_process_can_die_between_two_writes(port):
    port.do(Reconcile("pod-maker"), Send("pod-maker"), Crash("pod-maker"))
    assert len(port.pods()) == 1
    assert not port.state.processes["pod-maker"].running
    port.do(Restart("pod-maker"), CatchUp("pod-maker"))
    assert len(port.pods()) == 3


def test_crashed_process_receives_nothing_and_relists_on_restart(port):
    port.do(Crash("placer"), CatchUp("pod-maker"))
    port.api_servers_catch_up()
    assert port.why_not(Receive("placer/Pod")) is not None
    port.do(Restart("placer"))
    assert port.state.processes["placer"].queue == tuple(f"default/web-{i}" for i in (1, 2, 3))


def test_broken_watch_loses_events_and_relist_recovers_the_state(running):
    running.do(BreakWatch("pod-maker/Pod"), DeletePod("default/web-1", True))
    assert running.why_not(Receive("pod-maker/Pod")) is not None
    running.do(Relist("pod-maker/Pod"), CatchUp("pod-maker"))
    assert [pod.metadata.name for pod in running.pods()] == ["web-2", "web-3", "web-4"]


def test_a_watcher_that_is_too_slow_is_closed_not_skipped(model, port):
    port.state = model.start(evolve(port.state.config, watch_window=2))
    port.do(CatchUp("pod-maker"))
    port.api_servers_catch_up()
    assert not port.state.is_watching("placer", "Pod")
    assert port.why_not(Receive("placer/Pod")) is not None
    port.do(Relist("placer/Pod"), CatchUp("placer"))
    assert all(pod.spec.node_name for pod in port.pods())


def test_lost_response_makes_a_successful_write_look_failed(port):
    port.do(Reconcile("pod-maker"), LoseAnswer("pod-maker"))
    assert len(port.pods()) == 1
    (answered,) = port.of(Answered)
    assert answered.response.reason == "Timeout"
    assert port.state.processes["pod-maker"].queue == ("default/web",)


def test_slow_response_blocks_only_its_process(port):
    port.do(Reconcile("pod-maker"), SlowAnswer("pod-maker"))
    assert port.why_not(Send("pod-maker")) == "the request has already been sent"
    port.do(CatchUp("placer"), ReceiveAnswer("pod-maker"), Send("pod-maker"))
    assert len(port.pods()) == 2
    assert port.pods()[0].spec.node_name


def test_request_fault_affects_only_one_key(port):
    port.do(CatchUp("pod-maker"))
    port.api_servers_catch_up()
    port.do(*[Receive("placer/Pod")] * 3)
    assert "not in the work queue" in port.why_not(Reconcile("placer", "default/web-4"))
    port.do(Reconcile("placer", "default/web-3"))
    assert (
        port.why_not(RefuseWrite("placer", "default/web-1")) == "the process has no request to send"
    )
    port.do(RefuseWrite("placer", "default/web-3"))
    assert [pod.spec.node_name for pod in port.pods()] == ["", "", ""]
    assert port.state.processes["placer"].queue == (
        "default/web-1",
        "default/web-2",
        "default/web-3",
    )


def test_partitioned_node_keeps_running_its_pods(running):
    running.do(CutNode("n1"), DeletePod("default/web-1"), PassTime(60))
    assert "partitioned" in running.why_not(CatchUp("kubelet-n1"))
    assert len(running.state.machine("n1").pods) == 1
    assert len(running.pods()) == 3
    running.do(HealNode("n1"))
    assert "back-off" in running.why_not(Relist("kubelet-n1/Pod@n1"))
    running.do(PassTime(10), Relist("kubelet-n1/Pod@n1"), CatchUp("kubelet-n1"))
    assert len(running.pods()) == 2


def test_crashed_node_stops_its_pods_and_restarts_them_on_boot(running):
    running.do(CrashNode("n1"))
    assert [each.pod for each in running.of(PodStopped)] == ["default/web-1"]
    running.do(Restart("kubelet-n1"), CatchUp("kubelet-n1"))
    assert running.pods()[0].status.restart_count == 1


def test_containers_outlive_their_kubelet(running):
    before = running.state.machine("n1")
    running.do(Crash("kubelet-n1"), Restart("kubelet-n1"), CatchUp("kubelet-n1"))
    assert running.state.machine("n1") == before
    assert running.of(PodStopped) == []


def test_clocks_can_disagree(port):
    port.do(SkewClock("pod-maker", 60))
    assert port.state.now(port.state.processes["pod-maker"]) == 60
    assert port.state.now(port.state.processes["placer"]) == 0


def test_faults_have_budgets(port):
    port.do(CrashNode("n1"))
    assert "faults are left" in port.why_not(CrashNode("n2"))


def test_delete_with_uid_precondition_spares_a_recreated_pod(running):
    running.do(Scale("default/web", 2))
    running.api_servers_catch_up()
    running.do(Receive("pod-maker/Deployment"), Reconcile("pod-maker"))
    request = running.state.processes["pod-maker"].running[0].request
    assert isinstance(request, Delete)
    assert request.uid == running.state.object("Pod", request.key).metadata.uid
