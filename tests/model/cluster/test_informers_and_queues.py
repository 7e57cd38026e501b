"""Informers lag, queues hold keys once, writes go out one at a time."""

from __future__ import annotations

from wavetank.model.api.workloads import Deployment
from wavetank.model.apiserver.requests import Create
from wavetank.model.client.observed import Asked, ReconcileBegan
from wavetank.model.cluster.clock import PassTime, PassUntilDue, pending_timer_delays
from wavetank.model.cluster.failures import RefuseWrite
from wavetank.model.cluster.observed import ApiEvent, Bound
from wavetank.model.cluster.process_actions import CatchUp, Receive, Reconcile, Send
from wavetank.model.cluster.servers import ServerReceives
from wavetank.model.cluster.users import Scale


def test_controller_lists_before_it_reconciles(port):
    assert port.state.processes["pod-maker"].queue == ("default/web",)


def test_writes_are_sent_one_at_a_time(port):
    port.do(Reconcile("pod-maker"))
    assert port.pods() == []
    port.do(Send("pod-maker"))
    assert len(port.pods()) == 1
    assert port.why_not(Reconcile("pod-maker")) is not None
    port.do(Send("pod-maker"), Send("pod-maker"))
    assert len(port.pods()) == 3
    assert "has no request to send" in port.why_not(Send("pod-maker"))


def test_write_is_visible_to_others_only_after_the_watch_event(port):
    port.do(CatchUp("pod-maker"))
    assert port.state.processes["placer"].queue == ()
    assert port.why_not(Receive("placer/Pod")) == "the watch has no pending events"
    port.do(ServerReceives("api-1"), Receive("placer/Pod"))
    assert port.state.processes["placer"].queue == ("default/web-1",)


def test_lagging_controller_without_expectations_creates_extra_pods(port):
    port.do(CatchUp("pod-maker"), Scale("default/web", 4))
    port.api_servers_catch_up()
    port.do(Receive("pod-maker/Deployment"))
    port.do(Reconcile("pod-maker"), *[Send("pod-maker")] * 4)
    assert len(port.pods()) == 7


def test_work_queue_deduplicates_keys(running):
    running.do(Scale("default/web", 4), Scale("default/web", 5))
    running.api_servers_catch_up()
    running.do(Receive("pod-maker/Deployment"), Receive("pod-maker/Deployment"))
    assert running.state.processes["pod-maker"].queue == ("default/web",)


def test_any_key_of_the_queue_can_overtake_the_others(port):
    port.do(CatchUp("pod-maker"), Scale("default/web", 5))
    port.api_servers_catch_up()
    port.do(CatchUp("pod-maker"))
    port.api_servers_catch_up()
    port.do(*[Receive("placer/Pod")] * 5)
    reconcile = port.model.rule_of(Reconcile("placer"))
    keys = [each.key for each in reconcile.enabled(port.state) if each.process == "placer"]
    assert keys == ["", *(f"default/web-{n}" for n in (2, 3, 4, 5))]
    port.do(Reconcile("placer", "default/web-4"), Send("placer", "default/web-4"))
    assert [each.pod for each in port.of(Bound)] == ["default/web-4"]
    fifth = Reconcile("placer", "default/web-5")
    port.do(Reconcile("placer"), Send("placer"), fifth, Send("placer"))
    assert [each.pod for each in port.of(Bound)][1:] == ["default/web-1", "default/web-5"]


def test_catching_up_is_receiving_reconciling_and_sending(port):
    port.do(*(CatchUp(name) for name in ("pod-maker", "placer", "kubelet-n1")))
    assert [event.pod for event in port.of(Bound)] == [f"default/web-{i}" for i in (1, 2, 3)]
    assert port.pods()[0].status.phase == "Running"


def test_observations_record_the_actor_and_its_cached_state(port):
    port.do(Reconcile("pod-maker"), Send("pod-maker"))
    (began,) = port.of(ReconcileBegan)
    (event,) = port.of(ApiEvent)
    assert began.view.get(Deployment, "default/web").spec.replicas == 3
    assert began.sentence() == "pod-maker reconciles Deployment default/web"
    first, second = port.of(Asked)
    assert isinstance(first.request, Create) and isinstance(second.request, Create)
    assert (first.first, second.first) == (True, False)
    assert (event.verb, event.kind, event.key, event.by) == (
        "created",
        "Pod",
        "default/web-1",
        "pod-maker",
    )


def test_passing_time_advances_all_clocks_and_requeues_keys(port):
    port.do(CatchUp("kubelet-n1"), PassTime(10))
    assert "heartbeat" in port.state.processes["kubelet-n1"].queue
    clocks = {port.state.now(process) for process in port.state.processes.values()}
    assert clocks == {10}


def test_error_ends_the_reconcile_and_requeues_the_key(port):
    port.do(Reconcile("pod-maker"), RefuseWrite("pod-maker"))
    process = port.state.processes["pod-maker"]
    assert (len(process.running), process.queue) == (0, ("default/web",))
    assert port.pods() == []


def test_pass_until_due_stops_at_the_next_timer(port):
    port.do(CatchUp("kubelet-n1"), PassUntilDue())
    assert port.state.clock == 10
    port.do(CatchUp("kubelet-n2"), PassUntilDue())
    assert (port.state.clock, pending_timer_delays(port.state)) == (20, ())
    assert "heartbeat" in port.state.processes["kubelet-n2"].queue


def test_timers_use_the_clock_of_their_process(port):
    port.do(CatchUp("kubelet-n1"), PassTime(4), CatchUp("kubelet-n2"))
    assert pending_timer_delays(port.state) == (6, 10)
    port.do(PassUntilDue(1))
    assert port.state.clock == 14
    assert port.why_not(PassUntilDue()) == "no timer is pending"
