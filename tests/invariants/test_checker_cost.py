"""A new invariant does not slow down the evaluation of all the others."""

from attrs import evolve

from wavetank.core.extensions import invariants_for
from wavetank.core.runs.run import Run
from wavetank.invariants.checker import Checker
from wavetank.invariants.invariant import Kind
from wavetank.invariants.step_diff import depends_on
from wavetank.model.assembled.kube import KUBE
from wavetank.model.chunks import MAX_UNCHUNKED_SIZE
from wavetank.model.cluster.clock import PassTime


def test_the_built_in_ghost_variables_fit_in_one_dict():
    assert (
        len({ghost.name for each in invariants_for(KUBE) for ghost in each.all_ghosts})
        <= MAX_UNCHUNKED_SIZE
    )


def test_needs_with_declared_fields_is_not_repeated_beside_one_without():
    declared, undeclared = [], []
    one, two, *_ = (each for each in invariants_for(KUBE) if each.kind is Kind.ALWAYS)
    invariants = (
        evolve(one, needs=depends_on("config", "names", "nodes")(lambda _: declared.append(1))),
        evolve(two, needs=lambda _: undeclared.append(1)),
    )
    run = Run(KUBE, KUBE.config(), Checker.of(KUBE, invariants))
    run.follow([PassTime()] * 3)
    assert (len(declared), len(undeclared)) == (1, 4)


def test_a_run_keeps_looking_for_the_targets_that_no_other_has_reached():
    config, checker = KUBE.config(), Checker.of(KUBE, invariants_for(KUBE))
    run = Run(KUBE, config, checker)
    first, second, *others = run.readings.unreached
    run.skip_targets({first: True, second: False}.get)
    assert run.readings.unreached == (second, *others)
    assert first in Run(KUBE, config, checker).readings.unreached


def test_equal_checkers_share_their_tables_but_not_their_last_step():
    one, other = (Checker.of(KUBE, invariants_for(KUBE)) for _ in range(2))
    assert one._turns.due is other._turns.due
    Run(KUBE, KUBE.config(), one)
    assert one._turns._last.after is not None
    assert other._turns._last.after is None
