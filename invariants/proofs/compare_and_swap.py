"""Updates that name a resourceVersion never lose a write (Kubernetes API conventions).

The system is one object. A client reads any version, however stale, changes it and writes it back.
A write is identified by the version that it creates, and the content of a version is the set of
writes that it includes. There can be any number of clients: a client's whole state is the version
that it has read.

The proof obligations are in EPR (effectively propositional logic), which z3 can decide. ``s`` is
the abstract state. ``bug`` names a precondition without which the proof must fail, and the
catalogue's bug that omits it (A10: an operator updates without a resourceVersion).
"""

from __future__ import annotations

from wavetank.invariants.proofs.language.interpreter import Execution
from wavetank.invariants.proofs.language.logic import BOOL, Expr, Sort, implies
from wavetank.invariants.proofs.language.system import Proof, State

PROOF = cas = Proof(
    "compare_and_swap",
    "An object includes every update that was accepted",
    assumes=(
        "a writer names the resourceVersion from which it derived the new object",
        "the comparison and the write are one etcd transaction, and no version is used twice",
    ),
    outside=(
        "unconditional updates by users and kubelets, and restores of etcd (anomaly A11)",
        "writes that the API server derives itself: patches, bindings, evictions and deletions",
    ),
)

Version = Sort("Version", ordered=True)

cas.variable("current", Version)
cas.variable("includes", Version, Version, BOOL)  # a version, and a write in its content
cas.variable("accepted", Version, BOOL)


@cas.initially(Version)
def nothing_is_written(s: State, write: Expr) -> Expr:
    return ~s.accepted(write)


@cas.action(Version, Version)
def update(s: State, base: Expr, new: Expr) -> None:
    s.require("the object is still at the version that was read", base == s.current)
    s.require("the version rises", new > s.current)
    s.includes[new] = lambda write: s.includes(base, write) | (write == new)
    s.accepted[new] = True
    s.current = new


@cas.invariant(Version)
def no_write_is_lost(s: State, write: Expr) -> Expr:
    return implies(s.accepted(write), s.includes(s.current, write))


cas.bug(
    "A10",
    "an update is unconditional",
    "update",
    "the object is still at the version that was read",
)


@cas.example
def two_updates() -> Execution:
    run = Execution.start(cas)
    run.take("update", 0, 1)
    run.take("update", 1, 2)
    return run
