"""The ``operations`` model: one routine operation on a converged cluster.

``wavetank check`` uses it to simulate operations such as a rollout or a drain. It has the rules of
``kube`` and the controllers of ``served``, because operator manifests contain more than the default
configuration does.
"""

from __future__ import annotations

from collections.abc import Iterable

from wavetank.model.api.meta import key_of
from wavetank.model.api.pod import Pod
from wavetank.model.assembled.kube import kube_layer
from wavetank.model.assembled.served import SERVED_STOCK
from wavetank.model.client.controller import Controller
from wavetank.model.cluster.cluster import ControlPlane
from wavetank.model.cluster.config import KubeConfig
from wavetank.model.cluster.containers import FinishContainer
from wavetank.model.cluster.recovery import calm_round
from wavetank.model.controllers.resource_quota import RESOURCE_QUOTA
from wavetank.model.evolve import evolve
from wavetank.model.identity_cache import once
from wavetank.model.interface import Action, Component, Model
from wavetank.model.machines.container import EXIT_CODES, HANGS


def _calm_round(plane: ControlPlane) -> tuple[Action, ...]:
    hanging = {
        FinishContainer(key_of(pod))
        for pod in plane.objects(Pod.kind)
        if pod.metadata.annotations.get(EXIT_CODES) == HANGS
    }
    actions = calm_round(plane)
    return tuple(each for each in actions if each not in hanging) if hanging else actions


def operations_layer(extra: Iterable[Controller] = ()) -> Model[ControlPlane]:
    """Build the ``operations`` model with the stock controllers and ``extra`` ones.

    The initial state is the result of ``config.warm_up`` fair rounds, computed once for all trials.
    Repeated states are not detected: operations take minutes of simulated time, which is cheaper to
    run than to check for cycles. Containers that are declared to hang never exit. Raises
    ``ValueError`` if two controllers have the same name.
    """
    # Run the quota controller first: quotas are in force before the manifests are applied.
    layer = kube_layer(extra, sorted(SERVED_STOCK, key=lambda each: each is not RESOURCE_QUOTA))

    @once
    def start(config: KubeConfig) -> ControlPlane:
        return layer.start(config)

    return evolve(
        layer,
        name="operations",
        start=start,
        shape=lambda plane: plane.clock,
        recovery=_calm_round,
        components=(Component("operations", lambda plane: plane),),
    )


OPERATIONS: Model[ControlPlane] = operations_layer()
