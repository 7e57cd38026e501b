"""Chooses the state from which a new instance of a machine starts. ``__init__`` calls this.

A replay starts where its script says, and plain code starts from the test's set-up. A random run
first draws a generated cluster, or the durations and the placement.
"""

from __future__ import annotations

from contextlib import ExitStack, suppress
from functools import partial
from typing import TYPE_CHECKING, Any

from attrs import evolve, frozen
from hypothesis.control import cleanup, current_build_context, currently_in_test_context

from wavetank.core.defects.bank import defect_named, is_in_effect
from wavetank.core.errors import BadInput
from wavetank.core.variants.convergence import NotConverged
from wavetank.engine.cpu_limit import check_cpu_limit
from wavetank.invariants.feasibility.z3_checks import is_confirmation_wanted
from wavetank.search.assumptions.assumptions import LUCKIEST, Assumptions
from wavetank.stateful.context.drawn_assumptions import draw_assumptions
from wavetank.stateful.context.generated_starts import start_generator
from wavetank.stateful.context.machine_test import MachineTest
from wavetank.stateful.context.own_clients import look_for_own_clients
from wavetank.stateful.execution.execution import Execution
from wavetank.stateful.execution.idle_steps import allow_idle_steps
from wavetank.stateful.execution.random_case import RandomCase
from wavetank.stateful.execution.rule_sequences import begin_sequence
from wavetank.stateful.execution.script_replay import SCRIPT_BEING_REPLAYED
from wavetank.stateful.execution.scripts import MachineScript
from wavetank.stateful.execution.step_runners import UncachedStepRunner
from wavetank.stateful.hypothesis_api.contexts import DrawFunction, machine_factory_of_test
from wavetank.stateful.hypothesis_api.overhead import (
    exclude_from_deadline,
    skip_wavetank_constant_scan,
)
from wavetank.stateful.module_state.fresh_runs import begin_run, fresh_runs, undoing_procedures
from wavetank.stateful.options.machine_setup import (
    MachineSetup,
    OtherCluster,
    for_search,
    setup_in,
    with_builtin_invariants,
)
from wavetank.stateful.options.option_types import describe_option
from wavetank.stateful.passes.statistics import count_run, count_user_code
from wavetank.stateful.runtime.run_status import RunMode
from wavetank.stateful.searches.timeline_client import varies_assumptions
from wavetank.stateful.without_runner import search_without_runner

if TYPE_CHECKING:
    from wavetank.model.interface import Action
    from wavetank.stateful.base import ModelMachine


@frozen
class _Start:
    """The ``setup`` of a run, the ``start`` that its script records, and its first actions."""

    setup: MachineSetup
    start: Any = None
    opening: tuple[Action, ...] = ()


def begin_execution(machine: ModelMachine[Any]) -> Execution[Any]:
    """Return the execution of a new instance: a new run, or one at the start of a script."""
    check_cpu_limit()
    look_for_own_clients(machine)
    if (script := SCRIPT_BEING_REPLAYED.get()) is not None:
        return _begin_replay(machine, script)
    begin = _begin_random_run if currently_in_test_context() else _begin_plain_run
    execution = begin(machine)
    skip_wavetank_constant_scan()
    return execution


def _begin_plain_run(machine: ModelMachine[Any]) -> Execution[Any]:
    test = machine._wavetank_test
    _require_options_in_effect(test)
    test.uses.is_watching = False
    test.cluster.set_up_without_search()
    script = MachineScript((), fair_time=test.wants_fair_time)
    return Execution(machine, for_search(test.setup()), RunMode.LIVE, script)


def _require_options_in_effect(test: MachineTest) -> None:
    """Raise ``BadInput`` for an option that changes the whole process, if nothing has applied it.

    An instance cannot apply it: nothing ends its run, so the change would reach later tests.
    """
    options = test.options
    if options.defect is not None and not is_in_effect(defect_named(options.defect)):
        name = "defect"
        other_way = f", or in `with put_back(defect_named({options.defect!r})):`"
    elif options.confirm_with_z3 and not is_confirmation_wanted():
        name = "confirm_with_z3"
        other_way = ""
    else:
        return
    machine = test.machine.__name__
    raise BadInput(
        f"{describe_option(test.machine, name)} has no effect in a direct call of {machine}(); "
        f"create the instance with tank_simulation(machine={machine}){other_way}"
    )


# Replays.


def _begin_replay(machine: ModelMachine[Any], script: MachineScript) -> Execution[Any]:
    resumed = _resume_start(machine._wavetank_test, script.start)
    if script.checks_model:
        setup = with_builtin_invariants(resumed.setup)
    elif script.is_search:
        setup = for_search(resumed.setup)
    else:
        setup = resumed.setup
    return Execution(machine, setup, RunMode.REPLAY, evolve(script, start=resumed.start))


def _resume_start(test: MachineTest, start: Any) -> _Start:
    """Find the set-up for each kind of ``MachineScript.start``."""
    setup = test.setup()
    if start is None:
        return _Start(setup)
    if isinstance(start, UncachedStepRunner):  # real components take the steps
        checked = with_builtin_invariants(setup)
        return _Start(evolve(checked, start=start.begin(checked), known=start), start)
    if isinstance(start, Assumptions):  # other durations, or another placement
        return _Start(test.cluster.setup_under(start), start)
    if isinstance(start, OtherCluster):  # the small cluster for the user's controllers
        return _Start(setup_in(start, setup), start)
    if setup.generates is None:  # a configuration of ``vary_config``
        return _Start(test.cluster.setup_for(start, test.options), start)
    if isinstance(start, setup.start.model.config):  # a generated cluster, as a trace has it
        generated = start_generator(test).resume(start)
        return _Start(generated.setup, generated)
    return _Start(start.setup, start)  # a generated cluster


# Random runs.


def _begin_random_run(machine: ModelMachine[Any]) -> Execution[Any]:
    test = machine._wavetank_test
    known_failure = search_without_runner(test)

    context = current_build_context()
    conditions = ExitStack()
    cleanup(conditions.close)
    conditions.enter_context(test.case_conditions())
    if machine_factory_of_test() is None:  # the user's own ``@given`` drives it
        conditions.enter_context(undoing_procedures())
    elif not test.has_runner:
        conditions.enter_context(fresh_runs(test.machine))
        begin_run(test.machine)
    allow_idle_steps(machine)

    sequence = begin_sequence(machine, context.data)
    if test.setup().generates is not None:
        drawn = _draw_cluster(test, context.data.draw)
    elif known_failure is None and _may_vary(test):
        drawn = _draw_assumptions(test, context.data.draw)
    else:
        drawn = _Start(test.setup())

    # Durations mean nothing if time can pass while work is pending.
    is_varied = isinstance(drawn.start, Assumptions) and drawn.start.without_slice() != LUCKIEST
    script = MachineScript((), start=drawn.start, fair_time=is_varied or test.wants_fair_time)
    case = RandomCase(drawn.opening, sequence, known_failure)
    execution = Execution(machine, for_search(drawn.setup), RunMode.LIVE, script, case)

    if not context.is_final:  # the final run repeats a counted one
        cleanup(partial(count_run, execution, is_varied))
        cleanup(partial(count_user_code, machine))
    return execution


def _draw_cluster(test: MachineTest, draw: DrawFunction) -> _Start:
    generator = start_generator(test)
    skip_wavetank_constant_scan()
    generated = generator.draw(draw)
    return _Start(generated.setup, generated, generated.opening)


def _may_vary(test: MachineTest) -> bool:
    # An instance in a ``@given`` test draws nothing, because the later draws are the user's.
    return varies_assumptions(test) and machine_factory_of_test() is not None


def _draw_assumptions(test: MachineTest, draw: DrawFunction) -> _Start:
    """Draw durations and a placement. Take the luckiest if the cluster does not start so."""
    luckiest = Assumptions(slice=test.random_runs.slice)
    with exclude_from_deadline():
        setup = test.cluster.setup_under(luckiest)
        assert setup.assumptions is not None
        is_preferred = setup.defers_built_ins and test.wants_fair_time
        with suppress(NotConverged):
            drawn = draw_assumptions(setup.assumptions, draw, is_preferred=is_preferred)
            on_slice = evolve(drawn, slice=luckiest.slice)
            if on_slice != luckiest:
                return _Start(test.cluster.setup_under(on_slice), on_slice)
    return _Start(setup, luckiest if luckiest.slice else None)
