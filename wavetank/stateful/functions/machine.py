"""Builds the machine of a test function, from the options of its marks."""

from __future__ import annotations

from collections.abc import Mapping
from functools import partial
from inspect import Parameter, Signature, unwrap
from typing import Any

from attrs import evolve
from hypothesis.errors import InvalidDefinition
from hypothesis.strategies import SearchStrategy

from wavetank.core.errors import BadInput, did_you_mean
from wavetank.stateful.base import MachineClass, ModelMachine
from wavetank.stateful.claims.claims import Claim
from wavetank.stateful.functions.claims import KnownClaims
from wavetank.stateful.functions.function import SearchedFunction
from wavetank.stateful.functions.run import FunctionRun
from wavetank.stateful.hypothesis_api.given_tests import inner_test
from wavetank.stateful.machines import NetworkMachine, Tank
from wavetank.stateful.options.definitions import definitions_of
from wavetank.stateful.options.mistakes import check_function, option_names
from wavetank.stateful.options.other_classes import describe_foreign_option
from wavetank.stateful.options.rule_options import RuleOptions
from wavetank.stateful.pass_warnings import FUNCTION_ATTRIBUTE, causes_of
from wavetank.stateful.procedures import declare_procedure, procedure_options
from wavetank.stateful.user_code.user_source import is_library_class

MARK = "@pytest.mark.tank"

_PROCEDURE_OPTIONS = ("lost_replies", "restart_after", "silent_watches", "within")

_DEFAULTS = {"start_converged": True, "faults": {}, "user_operations": (), "check_model": False}
"""Each applies if the class has that option, and the user has not set it."""

_KEYWORDS_OF_RULES = ("target", "targets")
"""No argument of a rule can have one of these names."""


def machine_of(
    test: SearchedFunction,
    claims: KnownClaims,
    strategies: Mapping[str, SearchStrategy[Any]],
    name: str = "",
) -> MachineClass:
    """Return a new class. Its procedure has the ``name``, by default that of the function.

    Raises ``BadInput`` for a wrong option.
    """
    options = dict(test.options)
    base = _base_class(options.pop("machine", Tank))
    rule_options = _pop_procedure_options(options)
    _require_known(base, options)
    function = inner_test(test.function)
    name = name or function.__name__
    runs: dict[int, FunctionRun] = {}

    def run(machine: ModelMachine[Any], /, **arguments: Any) -> None:
        __tracebackhide__ = True
        runs[id(machine)] = FunctionRun(test, machine, claims, checked)
        try:
            runs[id(machine)].run({key: arguments[_rule_keyword(key)] for key in strategies})
        finally:
            del runs[id(machine)]

    def add_claim(machine: ModelMachine[Any], claim: Claim) -> None:
        __tracebackhide__ = True
        runs[id(machine)].add_claim(claim)

    arguments = {_rule_keyword(key): each for key, each in strategies.items()}
    _stand_for(run, function, name, arguments)
    body = {
        **_as_methods(base),
        **_defaults_for(base),
        **options,
        "built_in_rules": False,
        FUNCTION_ATTRIBUTE: True,
        "__module__": test.module,
        "__firstlineno__": unwrap(function).__code__.co_firstlineno,
        # This is for whatever reads the code of a class. The claims in a tuple would apply.
        "_inputs": partial(tuple, (function, *test.inputs)),
        "_wavetank_add_claim": add_claim,
        name: declare_procedure(rule_options, arguments, run),
    }
    machine: Any = type(test.title, (base,), body)
    machine.__name__ = test.title.rpartition("::")[2]
    machine._wavetank_has_address = _has_servers(machine)
    invariants = dict(claims.invariants(machine))
    checked = frozenset(invariants)
    for key, each in invariants.items():
        setattr(machine, key, each)
    causes_of(machine).update(check_function(function))
    built: MachineClass = machine
    return built


def _base_class(machine: object) -> MachineClass:
    if not (isinstance(machine, type) and issubclass(machine, ModelMachine)):
        raise BadInput(f"{MARK}(machine={machine!r:.40}): expected a class such as EtcdMachine")
    return machine


def _pop_procedure_options(options: dict[str, Any]) -> RuleOptions:
    given = {key: options.pop(key) for key in _PROCEDURE_OPTIONS if key in options}
    try:
        return evolve(procedure_options(MARK, **given), has_fixtures=True)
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


def _has_servers(machine: MachineClass) -> bool:
    """A search would otherwise start again at the first request, in the middle of a fixture."""
    has_url = hasattr(machine, "api_url") or hasattr(machine, "etcd_url")
    return has_url and machine.model != NetworkMachine.model


def _rule_keyword(argument: str) -> str:
    return f"{argument}_" if argument in _KEYWORDS_OF_RULES else argument


def _stand_for(run: Any, function: Any, name: str, arguments: Mapping[str, object]) -> None:
    """Give a procedure the lines of the user's function, which reports then show."""
    run.__name__ = run.__qualname__ = name
    run.__module__ = function.__module__
    run.__doc__ = function.__doc__
    run.__wrapped__ = function
    receiver = Parameter("_machine", Parameter.POSITIONAL_OR_KEYWORD)
    keywords = (Parameter(each, Parameter.KEYWORD_ONLY) for each in arguments)
    run.__signature__ = Signature([receiver, *keywords])
