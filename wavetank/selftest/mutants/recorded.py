"""Conformance recordings of any suite as trials for mutation testing."""

from __future__ import annotations

from pathlib import Path

from wavetank.core.errors import BadInput
from wavetank.selftest.conformance.suite import SUITE_REGISTRY, detect_suite, load_suite
from wavetank.selftest.mutants.trials import TrialResults

# Loading every suite here imports the model once, before the mutation tester forks.
_RECORDING_SUFFIXES = tuple(
    dict.fromkeys(end for name in SUITE_REGISTRY for end in load_suite(name).suffixes)
)


def find_recordings(path: Path) -> tuple[Path, ...]:
    """Return the file itself, or all recordings below a folder. Raises ``BadInput`` for none."""
    if path.is_file():
        return (path,)
    files = sorted(
        e for e in path.rglob("*") if e.name.endswith(_RECORDING_SUFFIXES) and e.is_file()
    )
    if not files:
        raise BadInput(f"{path}: no recordings; expected files *{', *'.join(_RECORDING_SUFFIXES)}")
    return tuple(files)


def run_recorded_trials(path: Path) -> TrialResults:
    """Run each trial of a recording, and yield it with its result."""
    for trial in detect_suite(path).trials(path):
        yield trial, trial()
