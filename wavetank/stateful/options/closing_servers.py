"""Warns if a result depends on servers that accept connections after SIGTERM, undeclared.

Most servers close their ports at SIGTERM, and only finish the requests that are open.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from inspect import unwrap
from types import FrameType
from typing import TYPE_CHECKING, Any

from wavetank.core.traces.objects_read import REQUEST_QUERY, Query
from wavetank.invariants.deadlines.repairs import control_plane_of
from wavetank.model.api.pod import Pod
from wavetank.model.cluster.cluster import ControlPlane
from wavetank.model.evolve import evolve
from wavetank.model.kubelet.durations import workload_keys
from wavetank.model.machines.container import ContainerRun
from wavetank.model.machines.listening import silent_once_closed
from wavetank.model.machines.machine import Machine, Sandbox
from wavetank.search.assumptions.assumptions import may_close
from wavetank.search.assumptions.durations import ACCEPTS_AFTER_SIGTERM, short_name
from wavetank.stateful.claims.request_claims import RequestClaim
from wavetank.stateful.pass_warnings import warn_at_test

if TYPE_CHECKING:
    from wavetank.stateful.base import ModelMachine


def describe_failure_if_closed(state: Any, workloads: Sequence[str], images: Sequence[str]) -> str:
    """Return the warning. Of these workloads and images, it names those that are stopping."""
    plane, stopping = control_plane_of(state), set[str]()
    for pod in filter(None, (plane.object(Pod, each.key) for _, each in _signalled_pods(plane))):
        stopping.update(workload_keys(pod), (each.image for each in pod.spec.containers))
    if not stopping.isdisjoint((*workloads, *images)):
        workloads = [each for each in workloads if each in stopping]
        images = [each for each in images if each in stopping]
    entries = [f'"{short_name(key)}": {{"{ACCEPTS_AFTER_SIGTERM}": False}}' for key in workloads]
    places = [f"{', '.join(entries)} in durations"] if entries else []
    places += [f"{ACCEPTS_AFTER_SIGTERM}=False in the Behaviour of {each}" for each in images]
    return (
        "the result depends on servers that accept new connections after SIGTERM, which most do "
        f"not; declare {' and '.join(places)}, or True if they do"
    )


class ClosingServerWatch:
    """A listener that repeats each ``failing_requests`` of a plain test with closed ports.

    It warns at once when an answer differs, since the test may be expecting that failure. For a
    claim with ``within``, the answer must differ in an outage that lasts too long.
    """

    def __init__(self, machine: ModelMachine[Any]) -> None:
        self._machine, self._has_warned = machine, False
        self._outages: dict[str, tuple[int, ControlPlane | None]] = {}

    def __call__(self, query: Query, caller: FrameType) -> None:
        plane, claim = control_plane_of(query.state), caller.f_locals.get("self")
        claim = claim if isinstance(claim, RequestClaim) else None
        is_internal = claim is None and caller.f_globals.get("__name__", "").startswith("wavetank.")
        is_own = plane.config is control_plane_of(self._machine._wavetank.run.state).config
        if self._has_warned or is_internal or not is_own or query.name != REQUEST_QUERY:
            return
        key = repr((claim, query.args, query.options))
        since, differing = self._outages.pop(key, (plane.clock, None))
        differs = not query.result and _fails_with_closed_ports(plane, query)
        differing = plane if differs else differing
        if differs or query.result:
            self._outages[key] = since, differing
        within = None if claim is None else claim.within
        if differing is not None and (within is None or plane.clock - since > within):
            space = self._machine._wavetank.setup.assumptions
            assert space is not None
            servers = space.undeclared_servers()
            self._has_warned = True
            warn_at_test(type(self._machine), describe_failure_if_closed(differing, *servers))


def _signalled_pods(plane: ControlPlane) -> Iterator[tuple[Machine, Sandbox]]:
    """Yield the pods in which the kubelet has begun to stop a container."""
    for machine in plane.machines.values():
        for sandbox in machine.pods.values():
            if any(run.signalled_at is not None for run in sandbox.containers):
                yield machine, sandbox


def _fails_with_closed_ports(plane: ControlPlane, query: Query) -> bool:
    machines = plane.machines
    for machine, sandbox in _signalled_pods(plane):
        closed = evolve(sandbox, containers=tuple(map(_closing, sandbox.containers)))
        machines = machines.set(machine.name, machines[machine.name].with_pod(closed))
    unwatched: Any = unwrap(type(plane).failing_requests)
    return machines is not plane.machines and bool(
        unwatched(evolve(plane, machines=machines), *query.args, **query.options)
    )


def _closing(run: ContainerRun) -> ContainerRun:
    if run.behaviour is None or not may_close(run.behaviour):
        return run
    behaviour = evolve(run.behaviour, accepts_after_sigterm=False)
    return silent_once_closed(evolve(run, behaviour=behaviour))
