"""What those do in one pass who go over everything every so often.

Sources: ``gc_controller.go`` of podgc, ``repair.go`` of the allocators, the descheduler's README.
Rules of this file: what a pass has to do follows from what it and the passes before were shown. Of
a controller's memory it is only asked what it has forgotten, as it has after a crash.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Generator, Iterator
from ipaddress import ip_network
from typing import Any

from attrs import evolve, frozen

from wavetank.invariants.invariant import history
from wavetank.invariants.kube.housekeeping import POD_GC
from wavetank.invariants.kube.pods import has_ended
from wavetank.invariants.kube.services import REPAIRS, taken_by
from wavetank.invariants.selection import selects
from wavetank.model.api.meta import controller_of, is_deleting, key_of
from wavetank.model.api.node import Node
from wavetank.model.api.pod import Pod
from wavetank.model.apiserver.ranges import NETWORKS, PORTS
from wavetank.model.apiserver.requests import Delete, Evict, Get, List, Update, UpdateStatus
from wavetank.model.client.observed import Answered, Asked, ReconcileBegan, ReconcileRan
from wavetank.model.client.view import View
from wavetank.model.frozen_map import FrozenMap

QUARANTINE = 40
"""Seconds for which a node is missed before it is asked for."""

MISSES = 3
"""Passes in a row in which no Service has an address before it is given back."""


@frozen
class Sweep:
    """``missed``: since when, by node. ``due``: the nodes still to be asked for in this pass.
    ``untold``: the pod of which it could not be told that it has failed."""

    missed: FrozenMap[str, int] = FrozenMap()
    due: frozenset[str] = frozenset()
    untold: str = ""


@history(
    "kube",
    source="podgc/gc_controller.go: quarantineTime, markFailedAndDeletePod [POD-GC-1]",
    start=Sweep(),
    sees=(ReconcileBegan, Answered, ReconcileRan),
    by=(POD_GC,),
)
def pods_are_collected_with_care(
    sweep: Sweep, seen: ReconcileBegan | Answered | ReconcileRan
) -> Generator[str, None, Sweep]:
    """A node is asked for once it was missed for 40 s; a pod goes only after its end was told."""
    if seen.process != POD_GC:
        return sweep
    if isinstance(seen, ReconcileBegan):
        view, missed = seen.view, {}
        for name in sorted({pod.spec.node_name for pod in view.list(Pod)} - {""}):
            if view.get(Node, name) is None:
                known = seen.memory.get(name)
                missed[name] = view.now if known is None else sweep.missed.get(name, known.at)
        due = frozenset(name for name, at in missed.items() if view.now - at >= QUARANTINE)
        return Sweep(FrozenMap(missed), due)
    if isinstance(seen, ReconcileRan):
        yield from (f"{seen.sentence()}, and has not asked for {n}" for n in sorted(sweep.due))
        return sweep
    match seen.request:
        case Get(key=name):
            if name not in sweep.due:
                yield f"{seen.sentence()}: it was not missed for {QUARANTINE} s"
            return evolve(sweep, due=sweep.due - {name})
        case UpdateStatus(obj=pod) if not seen.response.ok:
            return evolve(sweep, untold=key_of(pod))
        case Delete(key=key) if key == sweep.untold:
            yield f"{seen.sentence()}, and nobody was told that it has failed"
    return sweep


@frozen
class Repair:
    """``misses``: by range, each address or port once for each pass in a row that has missed it.

    Of the pass under way: its ``range`` ("" if there is none yet), what is ``given`` of it, and
    what Services have ``used``.
    """

    misses: FrozenMap[str, tuple[str, ...]] = FrozenMap()
    range: str = ""
    given: frozenset[str] = frozenset()
    used: frozenset[str] | None = None

    @property
    def left(self) -> frozenset[str]:
        """What is given after the pass."""
        before = Counter(self.misses.get(self.range, ()))
        kept = (each for each in self.given if before[each] + 1 < MISSES)
        return frozenset((*kept, *(self.used or ())))


def _given(allocation: Any) -> frozenset[str]:
    are_ports, network = allocation.metadata.name == PORTS, ip_network(NETWORKS["IPv4"])
    return frozenset(f"port {n}" if are_ports else str(network[n]) for n in allocation.given)


@history(
    "kube",
    source="ipallocator/controller/repair.go: numRepairsBeforeLeakCleanup [SVC-3]",
    start=Repair(range=PORTS),
    sees=(ReconcileBegan, Answered, ReconcileRan),
    by=(REPAIRS,),
)
def what_is_missed_three_times_is_given_back(
    repair: Repair, seen: ReconcileBegan | Answered | ReconcileRan
) -> Generator[str, None, Repair]:
    """A repair leaves what Services have, and what fewer than three passes in a row have missed."""
    if seen.process != REPAIRS:
        return repair
    if isinstance(seen, ReconcileBegan):
        return Repair(repair.misses if seen.memory else FrozenMap(), str(seen.key))
    if isinstance(seen, ReconcileRan):
        if not repair.range and not seen.requeue_after:
            yield f"{seen.sentence()}: it takes it for a failure that nothing was given yet"
        if repair.used is None or not seen.requeue_after:
            return repair
        if repair.given != repair.left:
            yield f"{seen.sentence()}: {sorted(repair.left)} are to be left"
        missed = repair.given - repair.used
        earlier = (each for each in repair.misses.get(repair.range, ()) if each in missed)
        return Repair(repair.misses.set(repair.range, tuple(sorted((*earlier, *missed)))))
    if not seen.response.ok:
        is_none = isinstance(seen.request, Get) and seen.response.code == 404
        return Repair(repair.misses) if is_none else repair
    if isinstance(seen.request, List):
        taken = (each for kv in seen.response.obj for each in taken_by(kv.value))
        mark = "port" if repair.range == PORTS else "."
        return evolve(repair, used=frozenset(each for each in taken if mark in each))
    given = _given(seen.response.obj)
    if isinstance(seen.request, Update) and (given != repair.left or given == repair.given):
        yield f"{seen.sentence()}: of {sorted(repair.given)} it leaves {sorted(given)}"
    return evolve(repair, given=given)


def _too_many(view: View) -> Iterator[list[Pod]]:
    """The pods of each fullest domain of a constraint that does not hold."""
    pods = [pod for pod in view.list(Pod) if not has_ended(pod) and not is_deleting(pod)]
    for pod in pods:
        for spread in pod.spec.topology_spread_constraints:
            labels = ((n.metadata.name, n.metadata.labels) for n in view.list(Node))
            domain_of = {name: said.get(spread.topology_key) for name, said in labels}
            domains = [
                [
                    each
                    for each in pods
                    if domain_of.get(each.spec.node_name) == domain
                    and each.metadata.namespace == pod.metadata.namespace
                    and selects(spread.label_selector, each.metadata.labels)
                ]
                for domain in dict.fromkeys(domain_of.values())
                if domain is not None
            ]
            sizes = sorted(map(len, domains))
            yield from (it for it in domains if len(it) == sizes[-1] > sizes[0] + spread.max_skew)


@history(
    "kube",
    source="kubernetes-sigs/descheduler: RemovePodsViolatingTopologySpreadConstraint",
    start=False,
    sees=(ReconcileBegan, Asked, ReconcileRan),
    by=("descheduler",),
)
def the_descheduler_evicts_from_the_fullest_domain(
    is_due: bool, seen: ReconcileBegan | Asked | ReconcileRan
) -> Generator[str, None, bool]:
    """Where pods are spread worse than they want, one goes that somebody will make again."""
    if seen.process != "descheduler":
        return is_due
    if isinstance(seen, ReconcileRan):
        if is_due:
            yield f"{seen.sentence()}, and leaves pods as they are that are badly spread"
        return False
    managed = [[key_of(pod) for pod in each if controller_of(pod)] for each in _too_many(seen.view)]
    if isinstance(seen, ReconcileBegan):
        return bool(managed) and all(managed)
    if isinstance(seen.request, Evict) and not any(seen.request.key in each for each in managed):
        yield f"{seen.sentence()}, which is not one too many, or has no controller"
    return False
