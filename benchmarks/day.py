"""One day of a large cluster: 500 services, 200 nodes, 250 rollouts, all safety invariants.

The sizes are those that Spotify reports. No faults are injected and nothing is skipped: each
kubelet renews its lease every ten seconds, and the invariants are checked after every small step.
Every rollout must complete. A whole day is about seven million small steps. ``--minutes`` runs only
the start of the day, at the same rollout rate. ``--growth`` also runs clusters of a quarter and a
sixteenth of the size, to estimate scaling exponents.
"""

from __future__ import annotations

import argparse
import gc
import math
import resource
import sys
from collections.abc import Iterable
from concurrent.futures import ProcessPoolExecutor
from time import process_time

from attrs import frozen
from side_by_side import SmallSteps

from wavetank.cli import GC_THRESHOLD
from wavetank.core.extensions import invariants_for
from wavetank.core.models import model_named
from wavetank.core.runs.run import Run
from wavetank.invariants.checker import Checker
from wavetank.invariants.invariant import Kind
from wavetank.model.api.meta import KubeObject, ObjectMeta
from wavetank.model.api.node import Node
from wavetank.model.api.pod import pod_template
from wavetank.model.api.selectors import LabelSelector
from wavetank.model.api.service import Service, ServicePort, ServiceSpec
from wavetank.model.api.workloads import Deployment, DeploymentSpec
from wavetank.model.cluster.clock import PassTime
from wavetank.model.cluster.cluster import ControlPlane
from wavetank.model.cluster.config import GIB, KubeConfig, example_node, web_deployment
from wavetank.model.cluster.process_actions import CatchUp, Relist
from wavetank.model.cluster.recovery import spontaneous_container_actions
from wavetank.model.cluster.servers import Compact
from wavetank.model.cluster.users import RollOut
from wavetank.model.evolve import evolve
from wavetank.model.frozen_map import FrozenMap
from wavetank.model.interface import Action

SERVICES, NODES, ROLLOUTS = 500, 200, 250
REPLICAS = 3
DAY = 86_400
HEARTBEAT = 10
COMPACTION = 300
"""Seconds between etcd compactions, as in kube-apiserver."""

ROUNDS_MOST = 200
"""Maximum number of rounds for all Deployments to converge."""


@frozen
class Figures:
    """Results for one day: API ``objects``, CPU ``seconds`` per small step, ``memory`` growth in
    MiB.
    """

    objects: int
    seconds: float
    memory: float


def service(number: int) -> tuple[KubeObject, KubeObject]:
    """Return a Deployment and its Service."""
    name = f"service-{number}"
    labels = FrozenMap({"app": name})
    template = pod_template(labels, web_deployment().spec.template.spec)
    return (
        Deployment(ObjectMeta(name), DeploymentSpec(REPLICAS, LabelSelector(labels), template)),
        Service(ObjectMeta(name), ServiceSpec(labels, (ServicePort(80, 8080),))),
    )


def node(number: int) -> Node:
    """Return a node with 8 CPUs in one of three zones."""
    small = example_node(f"n{number}", f"zone-{number % 3}")
    allocatable = FrozenMap({"cpu": 8000, "memory": 32 * GIB, "pods": 110})
    return evolve(small, status=evolve(small.status, allocatable=allocatable))


def follow(run: Run[ControlPlane], actions: Iterable[Action]) -> None:
    """Take the enabled actions; exit if an invariant is violated."""
    for finding in run.follow(actions):
        sys.exit(f"{finding.invariant.name} is violated: {finding.evidence[0]}")
    run.roll_back(run.state, run.readings, 0)


def is_at_rest(plane: ControlPlane) -> bool:
    """Return whether every Deployment has all its pods up to date, and no other pods exist."""
    deployments = plane.objects("Deployment")
    return len(plane.objects("Pod")) == REPLICAS * len(deployments) and all(
        each.status.observed_generation == each.metadata.generation
        and each.status.updated_replicas == each.status.available_replicas == REPLICAS
        for each in deployments
    )


def heartbeat(run: Run[ControlPlane]) -> None:
    """Advance time by ten seconds and let every process catch up."""
    follow(run, (PassTime(HEARTBEAT), *map(CatchUp, run.state.names)))
    if run.state.clock % COMPACTION == 0:
        follow(run, (CatchUp(run.state.names[0]), Compact()))


def come_to_rest(run: Run[ControlPlane]) -> None:
    """Run rounds in which containers also start and stop, until all rollouts are complete."""
    for _ in range(ROUNDS_MOST):
        heartbeat(run)
        for _ in range(2):
            plane = run.state
            follow(run, (*map(Relist, plane.streams), *spontaneous_container_actions(plane)))
            follow(run, map(CatchUp, plane.names))
        if is_at_rest(run.state):
            return
    sys.exit(f"the Deployments have not converged after {ROUNDS_MOST} rounds")


def resident() -> float:
    """Return this process's peak resident memory in MiB."""
    return resource.getrusage(resource.RUSAGE_SELF).ru_maxrss / 1024


def day(share: int, seconds: int) -> Figures:
    """Simulate ``seconds`` of a cluster scaled down by ``share``, printing progress."""
    gc.set_threshold(GC_THRESHOLD)
    services, nodes, rollouts = SERVICES // share, NODES // share, ROLLOUTS * seconds // DAY or 1
    model = model_named("kube")
    safety = [i for i in invariants_for(model) if i.kind not in (Kind.SOMETIMES, Kind.EVENTUALLY)]
    steps, empty, began = SmallSteps(), resident(), process_time()
    config = KubeConfig(
        nodes=tuple(map(node, range(nodes))),
        objects=tuple(obj for number in range(services) for obj in service(number)),
        max_user_operations=rollouts,
        watch_window=4 * nodes,
    )
    run = Run(model, config, Checker.of(model, safety))

    def tell(what: str) -> None:
        spent = process_time() - began
        figures = f"{steps.count:,} small steps, {spent:.0f} s, {steps.count / spent:,.0f} steps/s"
        print(f"{what}: {figures}, {resident():.0f} MiB", flush=True)

    come_to_rest(run)
    objects = len(run.state.store.keys)
    tell(f"{services} services are up on {nodes} nodes, {objects:,} objects")
    morning, steps.count, began = run.state.clock, 0, process_time()
    for done in range(1, rollouts + 1):
        run.step(RollOut(f"default/service-{done % services}", f"web:{done + 1}"))
        come_to_rest(run)
        while run.state.clock < morning + seconds * done // rollouts:
            heartbeat(run)
        if done % 10 == 0 or done == rollouts:
            tell(f"  minute {(run.state.clock - morning) // 60}, rollout {done}")
    return Figures(objects, (process_time() - began) / steps.count, resident() - empty)


def main() -> None:
    """Run each requested size in its own process."""
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--minutes", type=int, default=DAY // 60, help="Minutes of simulated time")
    parser.add_argument(
        "--growth", action="store_true", help="Also run smaller clusters and print growth exponents"
    )
    options = parser.parse_args()
    shares = (16, 4, 1) if options.growth else (1,)
    with ProcessPoolExecutor(1, max_tasks_per_child=1) as pool:
        days = [pool.submit(day, share, options.minutes * 60).result() for share in shares]
    if options.growth:
        small, large = days[0], days[-1]
        times = large.objects / small.objects
        print(
            "growth exponent of time per small step: "
            f"{math.log(large.seconds / small.seconds, times):.2f}"
        )
        print(f"growth exponent of memory: {math.log(large.memory / small.memory, times):.2f}")


if __name__ == "__main__":
    main()
