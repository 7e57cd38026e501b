"""The calm phase of the control plane: a fair, fault-free schedule.

One round heals and restarts everything (API servers first), relists the lost watches and advances
time by ten seconds. Then, twice: every process catches up, and containers become ready, finish
terminating, or run to completion.

An informer that has meanwhile fallen out of an API server's watch window relists before it catches
up, as a reflector does immediately. Otherwise a cluster whose nodes renew more leases at once than
the window holds would be behind at the end of every round.
"""

from __future__ import annotations

from collections.abc import Callable
from functools import lru_cache
from typing import Any

from wavetank.model.api.meta import key_of
from wavetank.model.cluster.clock import PassTime
from wavetank.model.cluster.cluster import ControlPlane
from wavetank.model.cluster.containers import (
    BecomeReady,
    FinishContainer,
    OfPod,
    StopContainer,
    containers_may_end,
)
from wavetank.model.cluster.failures import HealNode
from wavetank.model.cluster.servers import RestartServer
from wavetank.model.cluster.stalls import ResumeServer
from wavetank.model.cluster.work import CatchUp, ReceiveAnswer, Relist, Restart
from wavetank.model.sorts import ObjectKey
from wavetank.model.world import Action


def happenings(plane: ControlPlane) -> tuple[Action, ...]:
    """Return the containers' spontaneous actions: stopping, completing and becoming ready."""
    here = {box.key for machine in plane.machines.values() for box in machine.pods.values()}
    pods = tuple(dict.fromkeys((*sorted(here), *map(key_of, plane.objects("Pod")))))
    return _container_actions(pods, containers_may_end(plane))


@lru_cache(64)
def _container_actions(pods: tuple[ObjectKey, ...], may_end: bool) -> tuple[Action, ...]:
    happens: tuple[type[OfPod], ...] = (StopContainer, BecomeReady)
    if may_end:
        happens = (StopContainer, FinishContainer, BecomeReady)
    return tuple(action(key) for key in pods for action in happens)


@lru_cache(64)
def action_for_each(action: Callable[[Any], Action], names: tuple[str, ...]) -> tuple[Action, ...]:
    """Return the action for each name. Successive rounds share these objects."""
    return tuple(map(action, names))


def calm_round(plane: ControlPlane) -> tuple[Action, ...]:
    """Return one fair round, as a sequence of actions to try in order."""
    everyone, containers = action_for_each(CatchUp, plane.names), happenings(plane)
    answers = [
        ReceiveAnswer(name, program.name)
        for name in plane.names
        for program in plane.processes[name].running.values()
    ]
    listing = action_for_each(Relist, plane.streams)
    return (
        *map(HealNode, plane.cut),
        *map(ResumeServer, plane.stalled),
        *map(RestartServer, plane.servers),
        *action_for_each(Restart, plane.names),
        *answers,
        *listing,
        PassTime(10),
        *everyone,
        *containers,
        *listing,
        *everyone,
        *containers,
        *listing,
        *everyone,
    )
