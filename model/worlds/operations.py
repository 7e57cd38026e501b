"""The ``operations`` layer: a cluster at rest, in which somebody does one ordinary thing.

What ``wavetank check`` tries out: a rollout, a drain. Rules of this file: the rules of ``kube``,
with the controllers of a served cluster, for operators bring more than the default world has.
"""

from __future__ import annotations

from collections.abc import Iterable

from wavetank.model.api.meta import key_of
from wavetank.model.api.pod import Pod
from wavetank.model.client.controller import Controller
from wavetank.model.cluster.calm import calm_round
from wavetank.model.cluster.cluster import ControlPlane
from wavetank.model.cluster.config import KubeConfig
from wavetank.model.cluster.containers import FinishContainer
from wavetank.model.controllers.resource_quota import RESOURCE_QUOTA
from wavetank.model.evolve import evolve
from wavetank.model.machines.container import EXIT_CODES, HANGS
from wavetank.model.same import once
from wavetank.model.world import Action, Component, Layer
from wavetank.model.worlds.kube import kube_layer
from wavetank.model.worlds.served import SERVED_STOCK


def _calm_round(plane: ControlPlane) -> tuple[Action, ...]:
    hanging = {
        FinishContainer(key_of(pod))
        for pod in plane.objects(Pod.kind)
        if pod.metadata.annotations.get(EXIT_CODES) == HANGS
    }
    every = calm_round(plane)
    return tuple(each for each in every if each not in hanging) if hanging else every


def operations_layer(extra: Iterable[Controller] = ()) -> Layer[ControlPlane]:
    """The layer with the stock controllers and ``extra`` ones, a user's own say.

    It starts from where ``config.warm_up`` fair rounds lead, which is computed once for all that
    is tried there. No state counts as seen before: what people wait for is a matter of minutes, and
    to look for a repetition costs more than these. Raises ``ValueError`` when two controllers have
    one name. Containers that hang do not come to their end.
    """
    # Quotas are counted first: they were in force before the manifests came.
    layer = kube_layer(extra, sorted(SERVED_STOCK, key=lambda each: each is not RESOURCE_QUOTA))

    @once
    def start(config: KubeConfig) -> ControlPlane:
        return layer.start(config)

    return evolve(
        layer,
        name="operations",
        start=start,
        shape=lambda plane: plane.clock,
        calm=_calm_round,
        components=(Component("operations", lambda plane: plane),),
    )


OPERATIONS: Layer[ControlPlane] = operations_layer()
