"""The machine classes that have been imported, for replaying the traces that they saved.

A trace names its machine, but never causes an import. The class must have been loaded by pytest or
by ``--with``.
"""

from __future__ import annotations

import sys
from pathlib import Path
from typing import Any

from wavetank.core.extensions import has_invariant, missing_extensions
from wavetank.core.traces.trace import MachineRecord
from wavetank.invariants.invariant import Invariant, Kind

ONE_LINE_CLAIM_ATTRIBUTE = "wavetank_one_line_claim"
"""On the invariant of a claim such as ``requests_succeed``: the line that makes the claim."""

INSTANCE_CLAIM_PREFIX = "self_"
"""How the name of a claim begins if an attribute of the instance holds it."""

_machines: dict[tuple[str, str], type[Any]] = {}


def placeholder_invariant(name: str, description: str = "") -> Invariant:
    """Return a stand-in for a machine's own invariant or rule, which only the machine can check."""

    def check(_: object) -> tuple[()]:
        return ()

    check.__module__ = ""  # the module sets the level, and this invariant is not built in
    return Invariant(name, "", Kind.ALWAYS, "", check, description)


def source_file(machine: type[Any]) -> str:
    """Return the file that defines a class, relative to the working folder if it is below it."""
    name = getattr(sys.modules.get(machine.__module__), "__file__", None)
    if name is None:
        return ""
    path = Path(name).resolve()
    return (path.relative_to(Path.cwd()) if path.is_relative_to(Path.cwd()) else path).as_posix()


def register_machine(machine: type[Any]) -> None:
    """Make a machine class available to replay its traces."""
    if not machine.__module__.startswith("wavetank.stateful."):
        _machines[machine.__module__, machine.__qualname__] = machine


def loaded_machines() -> list[type[Any]]:
    """Return the classes that a trace can name."""
    return list(_machines.values())


def find_machine(record: MachineRecord) -> Any:
    """Return the loaded class that a record names, or None.

    Of several classes with its name, the one whose path ends most like the recorded one is taken. A
    class in a file of another name is used only if the recorded file no longer exists.
    """
    if record.test:  # the class of a plain test exists only while that runs
        return None
    wanted = Path(record.file).parts[::-1]

    def likeness(machine: type[Any]) -> int:
        pairs = zip(wanted, Path(source_file(machine)).parts[::-1], strict=False)
        return next((n for n, (a, b) in enumerate(pairs) if a != b), len(wanted))

    named = [machine for (_, name), machine in _machines.items() if name == record.name]
    best = max(reversed(named), key=likeness, default=None)
    if best is None or likeness(best) or (len(named) == 1 and not Path(record.file).is_file()):
        return best
    return None


def renamed_machines(record: MachineRecord, model: str, check: str) -> list[type[Any]] | None:
    """Return the loaded classes that fit a record, or None unless its class or file is gone.

    A class fits if it has the trace's model, its ``check`` and the rules that it calls.
    """
    is_loaded = not missing_extensions([(record.file, "")])
    named = find_machine(record)
    if record.test or not record.file or "<locals>" in record.name or (named and is_loaded):
        return None
    if not is_loaded and Path(record.file).is_file():
        return None
    needed = {call.rule for call in record.calls}
    if record.is_own_check and not needs_no_method(model, check):
        needed.add(check)
    candidates = [named] if named else loaded_machines()
    return [each for each in candidates if _fits(each, model, needed)]


def _fits(machine: Any, model: str, names: set[str]) -> bool:
    if "<locals>" in machine.__qualname__ or getattr(machine, "model", None) != model:
        return False
    if "teardown" in names and machine.teardown.__module__ == "hypothesis.stateful":
        return False  # the inherited one checks nothing
    try:
        return names.issubset(machine.own_names())
    except Exception:  # an invalid machine, which its own test reports
        return False


def describe_candidates(record: MachineRecord, machines: list[type[Any]]) -> str:
    """Return the end of an error about a trace that no machine fits, or several."""
    if not machines:
        return f"; if {record.name} or its file was renamed, load the new file"
    names = ", ".join(f"{each.__qualname__} in {source_file(each)}" for each in machines)
    return f"; if {record.name} was renamed, set machine.name in the trace to one of: {names}"


def needs_no_method(model: str, check: str) -> bool:
    """Return whether a check is a declared invariant, or a claim that an instance holds."""
    return check.startswith(INSTANCE_CLAIM_PREFIX) or has_invariant(model, check)
