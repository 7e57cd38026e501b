"""Runs an exhaustive search with the fastest method that passes its self-checks."""

from __future__ import annotations

from contextlib import ExitStack, closing
from time import monotonic
from typing import Any, Literal

from attrs import asdict, evolve, field, frozen

from wavetank.defects.bank import put_back
from wavetank.defects.defect import Defect
from wavetank.explore.by_parts import ByParts
from wavetank.explore.fingerprints import collision_bound
from wavetank.explore.liveness import Lively
from wavetank.explore.own_code import look_at_field, own_files, unnoticed_look
from wavetank.explore.plain import Plain, beginning
from wavetank.explore.search import ALONE, NO_LIMITS, Limits, Means, Progress, Searched, search
from wavetank.explore.search.checkpoint import Checkpoint
from wavetank.explore.space import Broken, DoesNotApply, Question, Space
from wavetank.explore.symmetry import Renamings, alike_in
from wavetank.invariants.checker import Checker
from wavetank.model.digest import digest
from wavetank.model.world import Action
from wavetank.runs.failure import watched
from wavetank.runs.run import Run
from wavetank.support.code_digest import code_digest
from wavetank.support.errors import BadInput
from wavetank.traces.codec import plain
from wavetank.traces.record import trace_of
from wavetank.traces.trace import Trace

How = Literal["tables", "plain", "symmetry", "spot checks"]
SYMMETRIC = ("symmetry", "spot checks")


@frozen
class Method:
    """The optimizations and reductions of a search.

    - ``tables``: the kinds of transition table left to try (``group``, ``parts``); the first is in
      use.
    - ``symmetry``: the names of the symmetries in use.
    - ``confluence``: whether silent steps are skipped.
    - ``given_up``: messages on the reductions that do not apply, with the reasons.
    - ``spot_checks``: symmetry is verified for only a sample of the states.
    """

    tables: list[str]
    symmetry: list[str] = field(factory=list)
    confluence: bool = False
    given_up: list[str] = field(factory=list)
    spot_checks: bool = False

    def without(self, what: str, why: str) -> Method:
        """Return the method to try after a check of ``what`` has failed.

        If ``what`` is not in use, another reduction is dropped. Raises ``BadInput`` if none is
        left.
        """
        in_use = [each for each in ("confluence", "symmetry", "tables") if getattr(self, each)]
        if not in_use:
            raise BadInput(
                f"{why}; expected steps and invariants that depend on their arguments alone"
            )
        what = what if what in in_use else in_use[0]
        if what == "confluence":
            left = evolve(self, confluence=False)
        elif what == "symmetry":
            left, what = evolve(self, symmetry=self.symmetry[:-1]), f"{what} of {self.symmetry[-1]}"
        else:
            what = "tables over members and links" if self.tables[0] == "group" else what
            what += ", and confluence" * self.confluence
            left = evolve(self, tables=self.tables[1:], confluence=False)
        return evolve(left, given_up=[*self.given_up, f"without {what}: {why}"])


@frozen
class Explored:
    """The result of an exhaustive search.

    - ``question``: what was searched.
    - ``searched``: the counts, and why the search stopped.
    - ``how``, ``method``: a description of the search method, and its reductions.
    - ``renamings``: the number of symmetry permutations.
    - ``collision``: an upper bound on the probability that two states shared a fingerprint.
    - ``trace``: the counterexample, or None.
    """

    question: Question
    searched: Searched
    how: str
    method: Method
    renamings: int
    collision: float
    trace: Trace | None = None


def explore(
    question: Question,
    *,
    defect: Defect | None = None,
    limits: Limits = NO_LIMITS,
    exact: bool = False,
    how: How = "tables",
    confluence: bool = False,
    liveness: bool = False,
    means: Means = ALONE,
    on_progress: Progress = lambda searched: None,
) -> Explored:
    """Search a state space, with ``defect`` injected if given.

    - ``exact``: compare whole states instead of fingerprints.
    - ``how``: with ``tables`` where the model has them, state by state (``plain``), or with tables
      and ``symmetry``, optionally verified by ``spot checks`` only.
    - ``confluence``: skip silent steps.
    - ``liveness``: also check the ``eventually`` invariants.

    If a reduction fails its self-check, it is dropped and the search restarts. Raises ``BadInput``
    for incompatible options and for a checkpoint of a different search.
    """
    _check(limits, means, how, exact=exact, confluence=confluence, liveness=liveness)
    with put_back(defect), ExitStack() as stack:
        method, checkpoint = _method(question, "plain" if liveness else how, confluence), None
        if means.checkpoint is not None:
            about = _about(question, defect) | {"options": [how, confluence, means.depth_first]}
            checkpoint = stack.enter_context(closing(Checkpoint(means.checkpoint, about)))
            checkpoint.method = checkpoint.method or asdict(method)
            method = Method(**checkpoint.method)
        if means.spill is not None:
            means.spill.mkdir(parents=True, exist_ok=True)
        while True:
            began = monotonic()
            try:
                renamings = _renamings(question, method)
                space = Lively(question) if liveness else _space(question, method, renamings)
                extended = _with_verification(limits, checkpoint)
                found = search(
                    space, extended, on_progress, means, exact=exact, checkpoint=checkpoint
                )
                loop: tuple[Action, ...] = ()
                if found.way is None and isinstance(space, Lively) and (lasso := space.lasso()):
                    found, loop = evolve(found, way=lasso[0]), lasso[1]
                trace = None if found.way is None else _trace(question, found.way, loop, defect)
                break
            except DoesNotApply as failed:
                method = method.without(failed.what, failed.why)
                if checkpoint is not None:
                    checkpoint.begin_again(asdict(method))
                if limits.seconds is not None:
                    limits = evolve(limits, seconds=limits.seconds - (monotonic() - began))
    if checkpoint is not None and checkpoint.inherited:
        found = _with_verification_remark(found, checkpoint)
    count = 1 if renamings is None else len(renamings.all)
    collision = 0.0 if exact else collision_bound(found.distinct, count)
    return Explored(question, found, space.name, method, count, collision, trace)


def _with_verification(limits: Limits, checkpoint: Checkpoint | None) -> Limits:
    """Raise a limit on new states by the inherited states that are still to be re-verified."""
    if checkpoint is None or limits.places is None:
        return limits
    left = max(0, checkpoint.inherited - checkpoint.saved.get("distinct", 0))
    return evolve(limits, places=limits.places + left)


def _with_verification_remark(found: Searched, checkpoint: Checkpoint) -> Searched:
    verified = min(found.distinct, checkpoint.inherited)
    remark = (
        f"the checkpoint was made by wavetank {checkpoint.inherited_from}, so its search was "
        f"repeated with this version: {verified:,} of {checkpoint.inherited:,} states re-verified"
    )
    return evolve(found, remarks=[*found.remarks, remark], resumed=max(found.resumed, verified))


def _check(
    limits: Limits, means: Means, how: How, *, exact: bool, confluence: bool, liveness: bool
) -> None:
    shared = {"--workers": means.workers > 1, "--spill": means.spill}
    shared["--checkpoint"] = means.checkpoint
    symmetry = {"--symmetry": how in SYMMETRIC}
    is_cut = means.depth_first and limits.depth is not None
    for is_asked, why, others in (
        (exact, "--exact keeps whole worlds in one process", shared | symmetry),
        (is_cut, "--depth-first with --depth keeps distances in one process", shared),
        (
            liveness,
            "--liveness keeps the whole graph in one process",
            shared | symmetry | {"--confluence": confluence},
        ),
    ):
        for option, is_given in others.items():
            if is_asked and is_given:
                raise BadInput(f"{why}; leave out {option}")


def _start(question: Question) -> Any:
    """Return the state where the search begins, or the initial state if its prefix has a
    violation.
    """
    try:
        return beginning(question).world
    except Broken:
        return question.layer.start(question.config)


def _method(question: Question, how: How, confluence: bool) -> Method:
    """Return the method to try first."""
    layer = question.layer
    tables = ["group"] * (layer.name == "raft") + ["parts"] * bool(layer.parts)
    method = Method([] if how == "plain" else tables, confluence=confluence)
    if confluence and "group" not in method.tables:
        method = method.without("confluence", "it is asked of the tables of the raft world")
    if method.tables and (look := unnoticed_look(own_files(question))):
        method = Method([], given_up=[f"without tables{' and confluence' * confluence}: {look}"])
    if how not in SYMMETRIC:
        return method
    method = evolve(method, spot_checks=how == "spot checks")
    start, names = _start(question), {rule.name for rule in question.rules}
    alike = [symmetry for symmetry in layer.symmetries if alike_in(start, symmetry)]
    for symmetry in alike:
        method = evolve(method, symmetry=[*method.symmetry, symmetry.name])
        if by_name := names.intersection(symmetry.unless):
            method = method.without("symmetry", f"{min(by_name)} goes by their names")
        elif look := look_at_field(own_files(question), symmetry.blurs):
            method = method.without("symmetry", look)
    if not alike:
        things = " or ".join(symmetry.name for symmetry in layer.symmetries)
        why = f"no two {things} begin alike" if things else "the layer has no symmetries"
        method = evolve(method, given_up=[*method.given_up, f"without symmetry: {why}"])
    return method


def _renamings(question: Question, method: Method) -> Renamings | None:
    chosen = [each for each in question.layer.symmetries if each.name in method.symmetry]
    if not chosen:
        return None
    return Renamings(question, _start(question), chosen, spot_checks=method.spot_checks)


def _space(question: Question, method: Method, renamings: Renamings | None) -> Space:
    if "group" in method.tables:
        from wavetank.explore.raft.tables import Tables

        return Tables(question, renamings, confluence=method.confluence)
    return (ByParts if method.tables else Plain)(question, renamings)


def _about(question: Question, defect: Defect | None) -> dict[str, Any]:
    """Return everything that the result of a search depends on, to identify its checkpoint."""
    further = [(bound.name, bound.most) for bound in question.at_most]
    invariants, files = [inv.name for inv in question.invariants], own_files(question)
    sources = code_digest(("model", "invariants", "defects", "explore"), files)
    return {
        "bounds": [question.layer.name, plain(question.config), further],
        "actions": repr((question.without, question.some, question.after)),
        "invariants": invariants,
        "defects": defect and defect.id,
        # Fingerprints also depend on the names of the user's modules and the order of invariants.
        "code": digest((sources, tuple(sorted(path.name for path in files)), tuple(invariants))),
    }


def _trace(
    question: Question, way: tuple[Action, ...], loop: tuple[Action, ...], defect: Defect | None
) -> Trace:
    """Run the path to a violation with the invariants checked again, and return its trace."""
    checker: Checker[Any] = Checker.of(question.layer, question.invariants)
    with watched():
        run = Run(question.layer, question.config, checker)
        if not (run.findings or run.follow((*question.after, *way)) or run.settle(loop)):
            raise DoesNotApply("tables", "what breaks in the search holds in a run")
        return evolve(trace_of(run, defect, "explore", None), loop=loop)
