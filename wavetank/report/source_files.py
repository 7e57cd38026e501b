"""The source files to open after a built-in invariant has failed."""

from __future__ import annotations

from collections.abc import Iterator

from wavetank.core.models import controller_locations, model_named
from wavetank.core.runs.step_failures import IMPLICIT_INVARIANTS
from wavetank.core.traces.disturbances import is_disturbance
from wavetank.core.traces.replay import invariant_as_checked
from wavetank.core.traces.trace import Trace
from wavetank.invariants.invariant import is_user_declared
from wavetank.model.assembled.kube import DEFAULT_CONTROLLERS, build_controller_registry
from wavetank.model.interface import Action
from wavetank.model.semantic_types import ProcessName

_FILE_BY_ACTION_MODULE = {
    "model/raft/group/clocks": "model/raft/timers.py",
    "model/raft/group/crashes": "model/raft/start.py",
    "model/raft/group/storage_actions": "model/raft/ready.py",
    "model/raft/": "model/raft/step.py",
    "model/etcd/watch_actions": "model/etcd/watch_stream.py",
    "model/etcd/lease_actions": "model/etcd/lessor.py",
    "model/etcd/": "model/etcd/server.py",
    "model/cluster/process_actions": "model/cluster/informers.py",
    "model/cluster/servers": "model/apiserver/watch_cache.py",
}
"""The component behind each module that only passes an action on. The first prefix wins."""

_RAFT_APPLICATION = "model/etcd/server.py, with its store in model/etcd/mvcc.py"


def describe_source_files(trace: Trace, actions: list[Action]) -> Iterator[str]:
    """Yield the file of a built-in invariant, and that of the last component to act.

    ``actions`` are the small steps of the trace, up to the violation.
    """
    invariant = invariant_as_checked(trace)
    if invariant is None or is_user_declared(invariant) or invariant in IMPLICIT_INVARIANTS:
        return
    yield f"defined in: {_file_of(invariant.check)}"
    if trace.verdict != "violated":  # in the recovery phase, all components take turns
        return
    model = model_named(trace.model)
    files = (_component_file(each) for each in reversed(actions) if not is_disturbance(model, each))
    file = next(files, "")
    if file.startswith("model/raft/") and invariant.component != "raft":
        file = _RAFT_APPLICATION  # only its callbacks change what such an invariant reads
    if file:
        yield f"acted last: {file}"


def _component_file(action: Action) -> str:
    """Return the file of the component that takes an action, or "" if it is not in the model."""
    if process := getattr(action, "process", ""):
        return _controller_file(process)
    file = _file_of(type(action))
    if not file.startswith("model/"):
        return ""
    return next(
        (to for start, to in _FILE_BY_ACTION_MODULE.items() if file.startswith(start)), file
    )


def _controller_file(process: str) -> str:
    if location := controller_locations().get(process):
        return f"{process}, {location}"
    try:
        controller = build_controller_registry(DEFAULT_CONTROLLERS, ())[ProcessName(process)]
    except KeyError:  # an external client
        return ""
    return f"{process}, {_file_of(controller.reconcile)}"


def _file_of(definition: object) -> str:
    """Return the path of a function or class in the repository, and below an installed package."""
    module = getattr(definition, "func", definition).__module__  # it may be a partial
    return f"{module.removeprefix('wavetank.').replace('.', '/')}.py"
