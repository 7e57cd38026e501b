"""Probes: a threshold is reached when so many equal answers have come in a row, to the second."""

from __future__ import annotations

from typing import Any

import pytest
from attrs import evolve

from tests.model.kubelet.scenes import container, node_scenario, pod, tcp_probe
from wavetank.model.api.pod import ContainerPort, Probe
from wavetank.model.frozen_map import FrozenMap
from wavetank.model.kubelet.probes import (
    ProbeResult,
    evaluate_probes,
    probe_succeeds,
    probe_transitions,
)
from wavetank.model.machines.behaviour import Behaviour
from wavetank.model.machines.container import AWAITING_STARTUP_PROBE, ContainerRun
from wavetank.model.machines.container_timeline import with_scripted_timeline

STARTUP = {"tcpSocket": {"port": 8080}, "periodSeconds": 5, "failureThreshold": 4}


def container_run(behaviour: Behaviour, at: int = 100) -> ContainerRun:
    return with_scripted_timeline(
        ContainerRun("main", state="running", started_at=at), behaviour, None, at
    )


def simulate_each_probe_period(
    probe: Probe, of: ContainerRun, until: int
) -> list[tuple[int, bool]]:
    """The same turns, by asking at every period, as a kubelet does."""
    turns: list[tuple[int, bool]] = []
    in_a_row, last, known = 0, None, None
    for now in range(100, until, probe.period_seconds):
        if now - 100 < probe.initial_delay_seconds:
            continue
        good = sum(when <= now for when in of.answers) % 2 == 1
        in_a_row = in_a_row + 1 if good == last else 1
        last = good
        if in_a_row >= (probe.success_threshold if good else probe.failure_threshold):
            if good != known:
                turns.append((now, good))
            known = good
    return turns


@pytest.mark.parametrize("delay", [0, 7, 30])
@pytest.mark.parametrize(("well", "unwell"), [(1, 3), (2, 1), (3, 2)])
@pytest.mark.parametrize(
    "answers", [(), (100,), (113, 160), (110, 120), (101, 124, 126, 180, 200)], ids=str
)
def test_computed_probe_results_match_probing_every_period(
    answers: tuple[int, ...], well: int, unwell: int, delay: int
) -> None:
    probe = tcp_probe(
        period_seconds=5,
        initial_delay_seconds=delay,
        success_threshold=well,
        failure_threshold=unwell,
    )
    of = evolve(container_run(Behaviour()), answers=answers)
    found = list(probe_transitions(probe, container(), of, 100, 100))
    assert found == simulate_each_probe_period(probe, of, 400)


def test_other_probes_wait_for_the_startup_probe() -> None:
    slow = container(
        startupProbe=STARTUP,
        readiness_probe=tcp_probe(),
        liveness_probe=tcp_probe(failure_threshold=1),
    )
    of = container_run(Behaviour(opens_after=12))
    assert evaluate_probes(slow, of, 114) == ProbeResult(False, "", 115, AWAITING_STARTUP_PROBE)
    assert evaluate_probes(slow, of, 115) == ProbeResult(True, "", None)


def test_slow_container_fails_its_startup_probe() -> None:
    of = container_run(Behaviour(opens_after=60))
    assert evaluate_probes(container(startupProbe=STARTUP), of, 115) == ProbeResult(
        False, "startup", None, AWAITING_STARTUP_PROBE
    )


@pytest.mark.parametrize(
    ("asks", "behaviour", "answered"),
    [
        ({"tcpSocket": {"port": 80}}, Behaviour(ports=(80,)), True),
        ({"tcpSocket": {"port": 81}}, Behaviour(ports=(80,)), False),
        ({"httpGet": {"port": "web"}}, Behaviour(ports=(80,)), True),
        ({"httpGet": {"port": "other"}}, Behaviour(ports=(80,)), False),
        ({"httpGet": {"port": 80}}, Behaviour(answers_in=1), False),
        ({"httpGet": {"port": 80}, "timeoutSeconds": 2}, Behaviour(answers_in=1), True),
        ({"tcpSocket": {"port": 80}}, Behaviour(answers_in=9), True),
        ({"grpc": {"port": 81}}, Behaviour(ports=(80,)), False),
        ({"exec": {"command": ("ready",)}}, Behaviour(ports=(80,)), True),
    ],
)
def test_probe_succeeds_on_an_open_port_within_its_timeout(
    asks: dict[str, Any], behaviour: Behaviour, answered: bool
) -> None:
    rest = FrozenMap({k: FrozenMap(v) if isinstance(v, dict) else v for k, v in asks.items()})
    of = container(ports=(ContainerPort(80, name="web"),))
    assert probe_succeeds(Probe(rest=rest), of, container_run(behaviour)) == answered


def test_hung_container_becomes_unready_and_is_restarted() -> None:
    hangs = Behaviour(opens_after=3, hangs_after=60, stops_in=None)
    # A hung process still accepts TCP connections. An HTTP probe times out after a second.
    http = evolve(tcp_probe(), rest=FrozenMap({"httpGet": tcp_probe().rest["tcpSocket"]}))
    own = evolve(http, rest=http.rest.set("terminationGracePeriodSeconds", 5))
    now = node_scenario(
        pod(container(readiness_probe=http, liveness_probe=own)), {"app:1": hangs}
    ).until(80)
    assert now.status.ready
    now = now.until(81)
    assert not now.status.ready
    assert now.status.restart_count == 0
    now = now.until(86)
    assert now.status.restart_count == 1
    assert now.status.container_statuses[0].last_state.terminated.exit_code == 137
    assert now.until(100).status.ready


def test_a_probe_on_a_closed_port_never_lets_the_pod_be_ready() -> None:
    asked = node_scenario(
        pod(container(readiness_probe=tcp_probe(81))), {"app:1": Behaviour(ports=(80,))}
    )
    now = asked.until(600)
    assert (now.status.phase, now.status.ready) == ("Running", False)
