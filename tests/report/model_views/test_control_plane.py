"""Traces show the hosts, etcd's leader and quorum, the Leases and the balancer."""

import pytest

from tests.support.paths import ROOT
from wavetank import ControlPlaneConfig
from wavetank.core.scene import Fact
from wavetank.core.traces.trace import Trace
from wavetank.report.configuration import format_configuration
from wavetank.report.focus import EventRanker
from wavetank.report.folded_steps import format_folded_steps
from wavetank.report.model_views.hosts import control_plane_cards
from wavetank.report.page_data import build_page_data
from wavetank.report.timeline import event_lanes
from wavetank.stateful import FullMachine

pytestmark = pytest.mark.costly


def test_a_failover_is_visible_and_routine_steps_are_folded(tank_simulation):
    cluster = tank_simulation(
        str(ROOT / "tests/stateful/control_plane/web.yaml"),
        machine=FullMachine,
        control_plane=ControlPlaneConfig(hosts=3),
        check_model=False,
    )
    snapshot = cluster.etcdctl.snapshot_save()
    assert cluster.api_client("cp2").create("probe") and cluster.etcdctl.compact()
    assert cluster.inject("crash_host", "cp1")
    cluster.run_for(20)
    assert cluster.inject("pause_member", 2) and cluster.heal("pause_member", 2)
    assert cluster.etcdctl.snapshot_restore(snapshot)
    cluster.run_for(2)
    run = cluster.current_run
    trace = Trace(
        "full",
        run.config,
        tuple(run.actions),
        "etcd_has_leader_while_quorum_is_healthy",
        (),
        verdict="held",
    )

    focus = EventRanker.of(trace)
    timeline = focus.timeline
    text = "\n".join(line for line, _ in format_folded_steps(focus))
    assert "host cp1: up → power loss" in text
    assert "quorum, no leader → quorum, member 2 leads" in text
    assert "Leases: none is held → " in text
    assert "balancer: api-1, api-2, api-3 → api-2, api-3" in text
    assert "commits its backend" not in text
    assert text.count("do the work that is due") == 1  # the election

    with_card = {card.lane.identity for step in timeline.steps for card in step.cards}
    for step in timeline.steps[1:]:
        lanes = timeline.scene.actors(step.action)
        assert lanes or "second" in step.text, step.text
        assert with_card.issuperset(lanes), step.text
        for event in step.events():
            assert event_lanes(event) and with_card.issuperset(event_lanes(event)), event

    facts = {(label, shown) for label, shown, *_ in build_page_data(trace)["facts"]}
    assert facts >= {("etcd", "no quorum"), ("host cp1", "power loss, in zone-a")}
    assert (
        "(cp1 in zone-a, cp2 in zone-b, cp3 in zone-c), stacked" in format_configuration(trace)[0]
    )


@pytest.mark.tank(control_plane=ControlPlaneConfig(hosts=3), vary=[])
def test_external_clients_do_not_count_as_a_holder_of_leases(tank):
    (card,) = control_plane_cards(tank.state.plane)
    assert Fact("Leases", "all held on cp1") in card.facts
