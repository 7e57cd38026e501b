"""What a controller would do if it started anew, with nobody else in the cluster.

Rules of this file: a world is a value, so this can be tried on any of them, and changes none. The
controller is run by the rules of the ``kube`` layer, as everywhere; time does not pass.
"""

from __future__ import annotations

from functools import lru_cache

from attrs import frozen

from wavetank.model.apiserver.api_server import ApiServer, start_api_server
from wavetank.model.client.controller import Controller
from wavetank.model.cluster.cluster import ControlPlane
from wavetank.model.cluster.observed import ApiEvent
from wavetank.model.cluster.processes import crash, start_process, with_process
from wavetank.model.cluster.work import CatchUp
from wavetank.model.evolve import evolve
from wavetank.model.frozen_map import FrozenMap
from wavetank.model.program import ProgramError
from wavetank.model.same import Same
from wavetank.model.world import Layer
from wavetank.model.worlds.kube import kube_layer

MAX_QUEUE_PASSES = 8
"""So often it works through its queue: its own writes wake it again."""


@frozen
class TrialResult:
    """What came of it: the ``plane`` after it, and the ``changes`` that the controller has made."""

    plane: ControlPlane
    changes: tuple[ApiEvent, ...]


@lru_cache(maxsize=16)
def _single_controller_layer(controller: Same[Controller]) -> Layer[ControlPlane]:
    return kube_layer((controller.it,), ())


def run_trial_restart(
    controller: Controller,
    plane: ControlPlane,
    without: tuple[str, ...] = (),
    turns: int = MAX_QUEUE_PASSES,
) -> TrialResult:
    """The controller starts, sees all that there is, and works until it has nothing to do.

    ``without``: keys in the store of what is not there. ``turns``: how often at most it works
    through its queue. It ends early where the controller breaks.
    """
    name, store = controller.name, plane.store
    for key in without:
        store = store.delete(key)
    servers = {each: start_api_server(ApiServer(each), store) for each in plane.servers}
    plane = evolve(
        plane,
        store=store,
        servers=FrozenMap(servers),
        etcd=None,
        sent=FrozenMap(),
        cut=(),
        stalled=(),
    )
    plane = crash(plane, controller)
    plane = with_process(plane, evolve(plane.processes[name], candidacy=None))
    plane = start_process(plane, controller)
    layer, work, changes = _single_controller_layer(Same(controller)), CatchUp(name), []
    try:
        for _ in range(turns):
            if layer.why_not(plane, work) is not None:
                break
            for _, transition in layer.transitions(plane, work):
                plane = transition.world
                changes += [each for each in transition.observed if isinstance(each, ApiEvent)]
    except ProgramError:
        pass  # that is found, and told with its line, when it happens in a run
    return TrialResult(plane, tuple(changes))
