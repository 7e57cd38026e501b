"""Sets up a machine's test again in a process on another host, where it is imported by name."""

from __future__ import annotations

import os
import pickle
import sys
from collections.abc import Iterator
from contextlib import suppress
from functools import reduce
from hashlib import sha256
from importlib import import_module
from pathlib import Path
from typing import TYPE_CHECKING, Any

from attrs import frozen

from wavetank.core.errors import BadInput, errors_at
from wavetank.core.modules.imported_files import file_of_module
from wavetank.invariants.invariant import is_user_declared
from wavetank.model.digest import make_caching_digest
from wavetank.stateful.context.current_test import running
from wavetank.stateful.context.machine_test import MachineTest
from wavetank.stateful.hypothesis_api.contexts import run_in_hypothesis_test
from wavetank.stateful.searches.timeline_instances import shared_state_of, start_worker
from wavetank.stateful.uses import NO_USE, Use
from wavetank.stateful.workers.reports import PassReport

if TYPE_CHECKING:
    from wavetank.stateful.base import ModelMachine


def why_not_importable(machine: ModelMachine[Any]) -> str:
    """Return why another process cannot make instances like this one, or ""."""
    cls = type(machine)
    factory = machine._wavetank_factory
    if factory is not cls:
        return "its instances are made with arguments"
    with suppress(AttributeError, KeyError):
        if cls.__module__ != "__main__" and _find_class(cls.__module__, cls.__qualname__) is cls:
            return ""
    return "it is not defined at the top level of a module"


def _find_class(module: str, name: str) -> Any:
    return reduce(getattr, name.split("."), sys.modules[module])


def _fingerprint(machine: ModelMachine[Any]) -> tuple[object, ...]:
    """Return what must be equal in a worker: the source, the cluster, the rules and the checks."""
    start = machine._wavetank_test.setup().start
    source = b""
    with suppress(OSError):
        source = Path(file_of_module(type(machine).__module__)).read_bytes()
    return (
        sha256(source).hexdigest(),
        make_caching_digest()(start.state),
        sorted(each.name for each in (*start.checker.invariants, *start.model.rules)),
        sorted(type(machine).own_names()),
    )


@frozen
class RemoteTest:
    """A picklable description of a test.

    - ``modules``: those to import, with ``path`` as ``sys.path``. The last defines the class.
    - ``reduction``: the pickled attribute of its ``Setups``.
    - ``uses``: those that its set-up allows for.
    """

    path: tuple[str, ...]
    modules: tuple[str, ...]
    name: str
    reduction: bytes
    fingerprint: tuple[object, ...]
    is_counted: bool
    uses: Use = NO_USE

    @classmethod
    def of(cls, machine: ModelMachine[Any], is_counted: bool) -> RemoteTest:
        """Return the description of an instance's test."""
        own = filter(is_user_declared, machine._wavetank.setup.start.checker.invariants)
        modules = dict.fromkeys(each.module for each in own if each.module in sys.modules)
        return cls(
            tuple(map(os.path.abspath, sys.path)),
            (*modules, type(machine).__module__),
            type(machine).__qualname__,
            pickle.dumps(machine._wavetank_test.cluster.setups.reduction),
            _fingerprint(machine),
            is_counted,
            machine._wavetank_test.uses.allowed,
        )

    def play(self, visits: bytes) -> Iterator[PassReport]:
        """In a new process, play pickled visits until one does not pass. Raises ``BadInput``."""
        sys.path += (each for each in self.path if each not in sys.path)
        with errors_at(
            f"--tank-dask: a worker cannot import {self.name}",
            Exception,
            advice="it needs your files at the same paths, and the same packages",
        ):
            for each in self.modules:
                import_module(each)
            test = MachineTest(_find_class(self.modules[-1], self.name))
        with running(test), test.case_conditions():
            return iter(run_in_hypothesis_test(lambda: self._play(test, visits)))

    def _play(self, test: MachineTest, visits: bytes) -> list[PassReport]:
        test.cluster.allow(self.uses)
        test.cluster.setups.reduction = pickle.loads(self.reduction)
        machine = test.new_template()
        reports = []
        if _fingerprint(machine) != self.fingerprint:
            raise BadInput(
                f"--tank-dask: {self.name} has another source, cluster or invariants on a worker; "
                "copy your files there, and do not change its options in a fixture"
            )
        play = start_worker(machine, {}, shared_state_of(machine), self.is_counted)
        for visit in pickle.loads(visits):
            if (report := play(visit)) is None:
                break
            reports.append(report)
        return reports
