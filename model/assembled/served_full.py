"""The ``served-full`` model: requests from external clients go through replicated etcd.

It combines the control plane of ``served`` with the etcd of ``full``, and adds no rules of its own.
"""

from __future__ import annotations

from collections.abc import Iterable

from wavetank.model.apiserver.admission.config import Admission
from wavetank.model.apiserver.http import DEFAULT_ADMISSION
from wavetank.model.assembled.full import full_model
from wavetank.model.assembled.full_state import FullState
from wavetank.model.assembled.served import (
    CLIENT_FACING_CONTROLLERS,
    INITIAL_CLOCK_TIME,
    with_admission,
)
from wavetank.model.assembled.warm_start import start_finished_by
from wavetank.model.client.controller import Controller
from wavetank.model.cluster.clients import EXTERNAL_CLIENTS_CONTROLLER, client_rules
from wavetank.model.evolve import evolve
from wavetank.model.interface import Model


def served_full_model(
    extra: Iterable[Controller] = (),
    stock: Iterable[Controller] = CLIENT_FACING_CONTROLLERS,
    admission: Admission = DEFAULT_ADMISSION,
) -> Model[FullState]:
    """Build the ``served-full`` model with the ``stock`` controllers and ``extra`` ones.

    ``admission``: the admission control for client writes. Raises ``ValueError`` if two controllers
    have the same name.
    """
    model = full_model(
        (*extra, EXTERNAL_CLIENTS_CONTROLLER),
        stock,
        more=client_rules(admission),
        begins=INITIAL_CLOCK_TIME,
    )

    def finish(state: FullState) -> FullState:
        plane = with_admission(state.plane, admission)
        return state if plane is state.plane else evolve(state, plane=plane)

    return evolve(model, name="served-full", start=start_finished_by(model, finish))
