"""Request and result types for mutation tests."""

from __future__ import annotations

from pathlib import Path

from attrs import frozen

from wavetank.selftest.mutants.mutations import Mutation


@frozen
class MutationTestRequest:
    """A request to test ``mutations``, in files under ``root``, with the oracle ``judge``.

    - ``seconds``: CPU time per mutant, and per configuration in the baseline run.
    - ``seed``: the seed for all randomness.
    - ``recordings``: the recording files.
    - ``tests``: the test files; empty for those that import the mutated file.
    - ``models``: the models in which the invariants are checked.
    """

    judge: str
    root: Path
    mutations: tuple[Mutation, ...] = ()
    seconds: float = 5
    seed: int = 0
    recordings: tuple[Path, ...] = ()
    tests: tuple[Path, ...] = ()
    models: tuple[str, ...] = ()


@frozen
class MutantVerdict:
    """An oracle's verdict on a mutant.

    - ``noticed``: the failure that killed the mutant, or "" if it survived.
    - ``ran``: whether the mutant ever computed a different value than the original code.
    - ``seconds``: the CPU time used.
    - ``loads``: False if the mutated model cannot be imported.
    """

    noticed: str
    ran: bool = True
    seconds: float = 0.0
    loads: bool = True
