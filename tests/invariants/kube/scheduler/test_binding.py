"""The binding invariants report two concurrent bindings of one pod."""

from __future__ import annotations

from attrs import evolve

from tests.invariants.kube.running_pod import KEY, UID
from tests.invariants.kube.test_convergence import PLANE
from wavetank.invariants.reference.scheduler.binding import (
    scheduler_sends_one_binding_per_pod_at_a_time,
)
from wavetank.model.apiserver.requests import Bind
from wavetank.model.client.process import RunningProgram
from wavetank.model.frozen_map import FrozenMap
from wavetank.model.program import SuspendedProgram
from wavetank.model.scheduler.scheduler import SCHEDULER


def test_one_binding_at_a_time() -> None:
    scheduler = PLANE.processes[SCHEDULER.name]
    binds = [
        RunningProgram(KEY, SuspendedProgram("bind", (), (), Bind(KEY, n, UID)), True)
        for n in ("n1", "n2")
    ]
    twice = evolve(scheduler, running=FrozenMap(enumerate(binds)))
    (said,) = scheduler_sends_one_binding_per_pod_at_a_time(SCHEDULER.name, twice)
    assert said == (
        f"scheduler binds pod {KEY} to node n2 while an earlier binding of that pod is still in "
        "flight"
    )
    once = evolve(scheduler, running=FrozenMap({0: binds[0]}))
    assert list(scheduler_sends_one_binding_per_pod_at_a_time(SCHEDULER.name, once)) == []
