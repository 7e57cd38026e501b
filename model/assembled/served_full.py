"""The ``served-full`` model: requests from external clients go through replicated etcd.

It combines the control plane of ``served`` with the etcd of ``full``, and adds no rules of its own.
"""

from __future__ import annotations

from collections.abc import Iterable

from wavetank.model.apiserver.admission.config import Admission
from wavetank.model.apiserver.http import ON_BY_DEFAULT
from wavetank.model.assembled.full import full_layer
from wavetank.model.assembled.full_state import FullConfig, FullWorld
from wavetank.model.assembled.served import BEGINS, FOR_CLIENTS, with_admission
from wavetank.model.client.controller import Controller
from wavetank.model.cluster.clients import OUTSIDE, client_rules
from wavetank.model.evolve import evolve
from wavetank.model.interface import Model


def served_full_layer(
    extra: Iterable[Controller] = (),
    stock: Iterable[Controller] = FOR_CLIENTS,
    admission: Admission = ON_BY_DEFAULT,
) -> Model[FullWorld]:
    """Build the ``served-full`` model with the ``stock`` controllers and ``extra`` ones.

    ``admission``: the admission control for client writes. Raises ``ValueError`` if two controllers
    have the same name.
    """
    layer = full_layer((*extra, OUTSIDE), stock, more=client_rules(admission), begins=BEGINS)

    def start(config: FullConfig) -> FullWorld:
        world = layer.start(config)
        return evolve(world, plane=with_admission(world.plane, admission))

    return evolve(layer, name="served-full", start=start)
