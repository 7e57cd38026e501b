"""The ``served-full`` layer: what clients from outside ask goes through a replicated etcd.

The control plane of ``served`` over the etcd of ``full``. Rules of this file: as in ``served``,
nothing but the rules of both.
"""

from __future__ import annotations

from collections.abc import Iterable

from wavetank.model.apiserver.admission.config import Admission
from wavetank.model.apiserver.http import ON_BY_DEFAULT
from wavetank.model.client.controller import Controller
from wavetank.model.cluster.clients import OUTSIDE, client_rules
from wavetank.model.evolve import evolve
from wavetank.model.world import Layer
from wavetank.model.worlds.full import full_layer
from wavetank.model.worlds.full_world import FullWorld
from wavetank.model.worlds.served import BEGINS, FOR_CLIENTS


def served_full_layer(
    extra: Iterable[Controller] = (),
    stock: Iterable[Controller] = FOR_CLIENTS,
    admission: Admission = ON_BY_DEFAULT,
) -> Layer[FullWorld]:
    """The layer with the stock controllers and ``extra`` ones, a user's own say.

    ``admission``: who has a say in what clients write. Raises ``ValueError`` when two controllers
    have one name.
    """
    layer = full_layer((*extra, OUTSIDE), stock, more=client_rules(admission), begins=BEGINS)
    return evolve(layer, name="served-full")
