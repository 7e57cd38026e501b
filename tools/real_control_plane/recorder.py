"""One run: arrange the start, play the steps, wait for the recovery, and write down the result."""

from __future__ import annotations

import os
import re
import subprocess
import time
from collections.abc import Iterator
from datetime import datetime

from tools.real_control_plane import summary
from tools.real_control_plane.cluster import Cluster
from tools.real_control_plane.layout import Layout
from tools.real_control_plane.player import Player
from tools.real_control_plane.probes import WRITES_IN_ETCD, Probes
from tools.real_control_plane.recording import Event, Recording
from tools.real_control_plane.scenario import Before, Scenario
from tools.real_nodes.processes import OUTPUT, wait_for

RECOVERY_SECONDS = 400
"""Longer than the longest restart back-off, which is 300 s."""

_VERSION_COMMANDS = (("kube-apiserver", "--version"), ("etcd", "--version"), ("haproxy", "-v"))


def record(scenario: Scenario) -> Recording:
    cluster = Cluster(scenario)
    probes = Probes(cluster)
    probes.start()
    before = _arrange(cluster, probes, scenario.arrangement().leader)
    player = Player(cluster, probes, scenario.roles(before))

    first_load = os.getloadavg()[0]
    zero = time.time()
    step_times = []
    for step in scenario.steps:
        step_times.append(round(time.time() - zero, 1))
        player.play(step)
    _await_recovery(cluster, probes)
    end = time.time()

    samples = list(cluster.journal.samples)
    results = summary.summarise(samples, zero, end)
    writes = summary.writes_between(samples, zero, end)
    stored = cluster.etcd.names(cluster.running_members(), WRITES_IN_ETCD)
    lost = None if stored is None else summary.count_lost(writes, stored)
    unacknowledged = None if stored is None else summary.count_unacknowledged(writes, stored)
    events = sorted([*cluster.journal.events, *_elections(cluster.layout)])
    return Recording(
        scenario=scenario.name,
        what=scenario.what,
        topology=scenario.topology,
        versions=[_first_line(*command) for command in _VERSION_COMMANDS],
        load=[round(first_load, 1), round(os.getloadavg()[0], 1)],
        seconds=round(end - zero),
        before=before,
        acknowledged_but_lost=lost,
        unacknowledged_but_stored=unacknowledged,
        events=[Event(round(at - zero, 1), text) for at, text in events if zero <= at <= end],
        probes=results,
        step_times=step_times,
    )


def _arrange(cluster: Cluster, probes: Probes, leader: int) -> Before:
    if (present := cluster.leader()) != leader:
        cluster.etcdctl.run(present, "move-leader", cluster.etcdctl.id_of(leader))
    time.sleep(5)  # etcd refuses a new member until all members have been connected for 5 s
    wait_for("a steady control plane", probes.is_steady)
    holders = wait_for("the Leases", lambda: cluster.lease_holders(1))
    return Before(
        leader=cluster.leader(),
        manager=_host_in(holders["manager"]),
        scheduler=_host_in(holders["scheduler"]),
        routes=tuple(map(cluster.balancer.route_of, cluster.layout.nodes)),
    )


def _host_in(identity: str) -> int:
    return int(identity.removeprefix("host").partition("_")[0])


def _await_recovery(cluster: Cluster, probes: Probes) -> None:
    try:
        wait_for("the recovery", probes.is_steady, RECOVERY_SECONDS)
    except TimeoutError:
        cluster.journal.note(f"the cluster is not steady after {RECOVERY_SECONDS} s")
    time.sleep(3)


def _elections(layout: Layout) -> Iterator[tuple[float, str]]:
    for member in layout.members:
        log = OUTPUT / f"etcd{member}.log"
        if not log.exists():
            continue
        for stamp, term in re.findall(
            r'"ts":"([^"]+)".* became leader at term (\d+)', log.read_text()
        ):
            yield datetime.fromisoformat(stamp).timestamp(), f"etcd{member} leads term {term}"


def _first_line(*command: str) -> str:
    """Leave out the address of its web site, which HAProxy prints after a dash."""
    return subprocess.check_output(command, text=True).splitlines()[0].partition(" - ")[0]
