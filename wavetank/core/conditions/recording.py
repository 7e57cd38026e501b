"""Recording of condition coverage, by swapping the code of imported functions.

::

    with record_condition_coverage() as probes:
        ...
        reached = [probes.goals[number] for number in probes.take()]

Only a function that has the code of its source file is swapped. One that a defect has edited keeps
the edit, and has no probes for as long as the edit lasts.
"""

from __future__ import annotations

import gc
import pkgutil
import sys
from collections.abc import Iterable, Iterator, Sequence
from contextlib import contextmanager
from functools import cached_property
from importlib import import_module
from threading import Lock
from types import CodeType, FunctionType, ModuleType

from wavetank.core.conditions.compile_cache import CompiledModule, load_instrumented_module
from wavetank.core.conditions.goals import SIZE_OUTCOMES, CoverageGoal, goals_of
from wavetank.core.conditions.runtime import GoalHitLog, probe_globals
from wavetank.core.older_heap import whole_heap

_COMPONENT_PACKAGES = "controllers scheduler kubelet machines client cluster apiserver"
_API_HELPER_MODULES = (
    "affinity batch container_status daemon_set endpoints meta node pod pod_requests pod_resize "
    "policy quota selectors service stateful_set storage volume_binding workloads"
)

KUBERNETES_PACKAGES = (
    *(f"wavetank.model.{name}" for name in _COMPONENT_PACKAGES.split()),
    *(f"wavetank.model.api.{name}" for name in _API_HELPER_MODULES.split()),
)
"""The packages and modules that are instrumented by default."""

_recording = Lock()


class CoverageRecording:
    """The goals of one recording, and those that it has reached.

    Goal numbers are equal in both modes and in all processes that instrument the same source.
    Store ``CoverageGoal.key`` instead if the source can change.
    """

    def __init__(self, modules: dict[ModuleType, CompiledModule], log: GoalHitLog) -> None:
        self._modules = modules
        self._log = log
        self._taken: set[int] = set()

    def take(self, among: set[int] | None = None) -> frozenset[int]:
        """Return the goals, by number, reached since the last call, or those ``among`` some."""
        goals = self._log.drain(among)
        self._taken |= goals
        return goals

    def reached(self) -> frozenset[int]:
        """Return the numbers of all goals reached in this recording, taken or not."""
        return frozenset(self._taken.union(self._log.pending))

    def inapplicable(self) -> frozenset[int]:
        """Return the size goals of loops that have only received iterators, which have no size."""
        reached = self.reached()
        loops = (range(first, first + len(SIZE_OUTCOMES)) for first in self._log.unsized)
        return frozenset(goal for loop in loops if reached.isdisjoint(loop) for goal in loop)

    @cached_property
    def goals(self) -> Sequence[CoverageGoal]:
        """All goals, by number. They are built on first use."""
        return tuple(
            goal
            for module, compiled in self._modules.items()
            for goal in goals_of(_relative_path(module), compiled.sites())
        )

    def clear_caches(self) -> None:
        """Clear the model's function caches, because a cached call reaches no goal.

        Values that a ``cached_property`` has stored in an object remain.
        """
        for cached in self._caches:
            cached.cache_clear()  # type: ignore[attr-defined]

    @cached_property
    def _caches(self) -> list[object]:
        model = (m for name, m in sys.modules.copy().items() if name.startswith("wavetank.model."))
        found = {}
        for module in {*model, *self._modules}:
            for value in list(vars(module).values()):
                if not isinstance(value, type):
                    found[id(value)] = value
                elif value.__module__ == module.__name__:
                    found.update({id(member): member for member in vars(value).values()})
        return [x for x in found.values() if not isinstance(x, type) and hasattr(x, "cache_clear")]


@contextmanager
def record_condition_coverage(
    thorough: bool = False, packages: Iterable[str] = KUBERNETES_PACKAGES
) -> Iterator[CoverageRecording]:
    """Import ``packages``, clear their caches, and record their goals during the block.

    With ``thorough``, a condition counts only when it decides its outcome: in ``a and b``, ``a``
    counts only if ``b`` is true. That evaluates ``b`` speculatively, so the code must be pure.
    Raises ``RuntimeError`` if this process is already recording.
    """
    if not _recording.acquire(blocking=False):
        raise RuntimeError("conditions are already being recorded; use the outer block's probes")
    modules: dict[ModuleType, CompiledModule] = {}
    try:
        log = GoalHitLog()
        offset = 0
        with _gc_paused():
            for module in _import_all(packages):
                compiled = modules[module] = load_instrumented_module(
                    str(module.__file__), thorough
                )
                # These names outlive the block, because suspended generators still use them.
                vars(module).update(probe_globals(log, offset, compiled.goal_count))
                offset += compiled.goal_count
            _swap_code({module: dict(each.pairs) for module, each in modules.items()})
        probes = CoverageRecording(modules, log)
        probes.clear_caches()
        yield probes
    finally:
        try:
            _swap_code({m: {new: old for old, new in each.pairs} for m, each in modules.items()})
        finally:
            _recording.release()


def _import_all(packages: Iterable[str]) -> list[ModuleType]:
    """Import packages with their submodules, and return those with a source file, by name."""
    names = set()
    for package in packages:
        path = getattr(import_module(package), "__path__", [])
        names |= {package, *(each.name for each in pkgutil.walk_packages(path, f"{package}."))}
    modules = map(import_module, sorted(names))
    return [each for each in modules if str(getattr(each, "__file__", "")).endswith(".py")]


def _relative_path(module: ModuleType) -> str:
    stem = module.__name__.removeprefix("wavetank.").replace(".", "/")
    return f"{stem}/__init__.py" if hasattr(module, "__path__") else f"{stem}.py"


def _swap_code(replacements: dict[ModuleType, dict[CodeType, CodeType]]) -> None:
    """Replace the code of all live functions of some modules, including closures and lambdas."""
    by_globals = {id(vars(module)): table for module, table in replacements.items()}
    with whole_heap():
        functions = [each for each in gc.get_objects() if type(each) is FunctionType]
    for function in functions:
        table = by_globals.get(id(function.__globals__))
        if table and (code := table.get(function.__code__)):
            function.__code__ = code


@contextmanager
def _gc_paused() -> Iterator[None]:
    """Suspend garbage collection, which the many nodes of syntax trees would trigger often."""
    enabled = gc.isenabled()
    gc.disable()
    try:
        yield
    finally:
        if enabled:
            gc.enable()
