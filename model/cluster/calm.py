"""The calm phase of the control plane: a fair, fault-free schedule.

One round heals and restarts everything (API servers first), relists the lost watches and advances
time by ten seconds. Then, twice: every process catches up, and containers become ready, finish
terminating, or run to completion.

An informer that has meanwhile fallen out of an API server's watch window relists before it catches
up, as a reflector does immediately. Otherwise a cluster whose nodes renew more leases at once than
the window holds would be behind at the end of every round.
"""

from __future__ import annotations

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
from wavetank.model.world import Action


def happenings(plane: ControlPlane) -> tuple[Action, ...]:
    """Return the containers' spontaneous actions: stopping, completing and becoming ready."""
    here = {box.key for machine in plane.machines.values() for box in machine.pods.values()}
    pods = tuple(dict.fromkeys((*sorted(here), *(key_of(pod) for pod in plane.objects("Pod")))))
    happens: tuple[type[OfPod], ...] = (StopContainer, BecomeReady)
    if containers_may_end(plane):
        happens = (StopContainer, FinishContainer, BecomeReady)
    return tuple(action(key) for key in pods for action in happens)


def calm_round(plane: ControlPlane) -> tuple[Action, ...]:
    """Return one fair round, as a sequence of actions to try in order."""
    everyone, containers = tuple(CatchUp(name) for name in plane.names), happenings(plane)
    answers = [
        ReceiveAnswer(name, program.name)
        for name in plane.names
        for program in plane.processes[name].running.values()
    ]
    listing = tuple(Relist(informer) for informer in plane.streams)
    return (
        *(HealNode(node) for node in plane.cut),
        *(ResumeServer(name) for name in plane.stalled),
        *(RestartServer(name) for name in plane.servers),
        *(Restart(name) for name in plane.names),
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
