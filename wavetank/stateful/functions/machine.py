"""The class of ``tank`` in one test function.

Options are class attributes, so each test gets a subclass of ``Tank``, or of its option
``machine``. The marks give the attributes, and the only rule is a procedure that runs the test.
"""

from __future__ import annotations

from collections.abc import Callable, Mapping
from functools import partial, wraps
from inspect import unwrap
from typing import Any

from hypothesis.errors import InvalidDefinition
from hypothesis.strategies import SearchStrategy

from wavetank.core.errors import BadInput, did_you_mean
from wavetank.core.traces.trace import Trace
from wavetank.stateful.base import MachineClass, ModelMachine
from wavetank.stateful.functions.function import SearchedFunction
from wavetank.stateful.functions.run import FunctionRun
from wavetank.stateful.hypothesis_api.given_tests import given_strategies, inner_test
from wavetank.stateful.machines import NetworkMachine, Tank
from wavetank.stateful.options.definitions import definitions_of
from wavetank.stateful.options.mistakes import check_function, option_names
from wavetank.stateful.options.other_classes import describe_foreign_option
from wavetank.stateful.options.rule_options import RuleOptions
from wavetank.stateful.pass_warnings import FUNCTION_ATTRIBUTE, warn_if_test_passes
from wavetank.stateful.procedures import declare_procedure, procedure_options
from wavetank.stateful.user_code.user_source import is_library_class

type Strategies = Mapping[str, SearchStrategy[Any]]

MARK = "@pytest.mark.tank"

_PROCEDURE_OPTIONS = ("lost_replies", "restart_after", "silent_watches", "within")

_DEFAULTS = {"start_converged": True, "faults": {}, "user_operations": (), "check_model": False}
"""The options of a test function, if its class has them and the user has not set them."""

_KEYWORDS_OF_RULES = ("target", "targets")
"""Hypothesis's ``@rule`` takes these itself, so no argument of a rule can have such a name."""


def machine_of(
    test: SearchedFunction, strategies: Strategies | None = None, trace: Trace | None = None
) -> MachineClass:
    """Return a new class for a test. Raises ``BadInput`` for a wrong option.

    ``strategies`` replace those of ``@given``. For a ``trace``, the class has the names that the
    trace uses, since the function may have been renamed.
    """
    options = dict(test.options)
    base = _base_class(options.pop("machine", Tank))
    rule_options = _pop_procedure_options(options)
    _require_known(base, options)
    function = inner_test(test.function)
    saved_calls = trace.machine.calls if trace and trace.machine else ()
    name = saved_calls[0].rule if saved_calls else function.__name__
    strategies = strategies or given_strategies(test.function)
    new_run = partial(FunctionRun, test, trace.invariant if trace else "")
    members = {
        **_as_methods(base),
        **_defaults_for(base),
        **options,
        "built_in_rules": False,
        name: _procedure_for(function, name, rule_options, strategies),
        FUNCTION_ATTRIBUTE: True,
        "_wavetank_new_procedure_run": staticmethod(new_run),
        # Reports name the test's file and line as those of the class.
        "__qualname__": test.title,
        "__module__": test.module,
        "__firstlineno__": unwrap(function).__code__.co_firstlineno,
        "_inputs": _as_inert_member((function, *test.inputs)),
    }
    machine: MachineClass = type(test.title.rpartition("::")[2], (base,), members)
    machine._wavetank_has_address = _can_have_address(machine)
    for doubtful_code in check_function(function):
        warn_if_test_passes(machine, doubtful_code)
    return machine


def _procedure_for(
    function: Callable[..., Any], name: str, options: RuleOptions, strategies: Strategies
) -> Callable[..., None]:
    """Return the rule that runs a test function with its fixtures, and has the function's lines."""
    keywords = {each: f"{each}_" if each in _KEYWORDS_OF_RULES else each for each in strategies}

    @wraps(function, updated=())
    def run_test(machine: ModelMachine[Any], /, **drawn: Any) -> None:
        __tracebackhide__ = True
        run = machine._wavetank.rule_run
        assert isinstance(run, FunctionRun)
        run.run_test({argument: drawn[keyword] for argument, keyword in keywords.items()})

    run_test.__name__ = run_test.__qualname__ = name
    by_keyword = {keyword: strategies[argument] for argument, keyword in keywords.items()}
    procedure: Callable[..., None] = declare_procedure(options, by_keyword, run_test)
    return procedure


def _base_class(machine: object) -> MachineClass:
    if not (isinstance(machine, type) and issubclass(machine, ModelMachine)):
        raise BadInput(f"{MARK}(machine={machine!r:.40}): expected a class such as EtcdMachine")
    return machine


def _pop_procedure_options(options: dict[str, Any]) -> RuleOptions:
    given = {key: options.pop(key) for key in _PROCEDURE_OPTIONS if key in options}
    try:
        return procedure_options(MARK, **given)
    except InvalidDefinition as error:
        raise BadInput(str(error)) from None


def _require_known(base: MachineClass, options: Mapping[str, Any]) -> None:
    known = [*option_names(base), *_stated_names(base), *_PROCEDURE_OPTIONS, "machine"]
    for name in sorted(options.keys() - known):
        if foreign := describe_foreign_option(base, name):
            raise BadInput(f"{MARK}: {foreign}; pass one of them as machine=")
        raise BadInput(f"{MARK}: unknown option {name!r}{did_you_mean(name, known)}")


def _stated_names(base: MachineClass) -> set[str]:
    """Return the public members that the user's classes define."""
    classes = (each for each in base.__mro__ if not is_library_class(each))
    return {name for each in classes for name in vars(each) if not name.startswith("_")}


def _defaults_for(base: MachineClass) -> dict[str, Any]:
    unstated = set(option_names(base)) - _stated_names(base)
    return {name: value for name, value in _DEFAULTS.items() if name in unstated}


def _as_methods(base: MachineClass) -> dict[str, Any]:
    """Return the rules of the user's class as plain methods, which only the function calls."""
    if is_library_class(base):
        return {}
    own = definitions_of(base)
    return {name: unwrap(own.rules[name].function) for name in own.rule_options}


def _as_inert_member(values: tuple[object, ...]) -> object:
    """Wrap a test's code and inputs, so that ``SharedState`` finds them through the class.

    In a bare tuple, a claim that is a parameter of the test would apply from the run's start.
    """
    return partial(tuple, values)


def _can_have_address(machine: MachineClass) -> bool:
    """Return whether client libraries can reach a class's model.

    If so, each run has the address from its start, and no first request restarts the search.
    """
    has_url = hasattr(machine, "api_url") or hasattr(machine, "etcd_url")
    return has_url and machine.model != NetworkMachine.model
