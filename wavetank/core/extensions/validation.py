"""Validation of user-defined rules, controllers, models, invariants and ghost variables.

Each extension is exercised when it is registered, on the initial state of the default
configuration. An error is then reported immediately as one message with file and line, not as a
traceback in the middle of a hunt. ``place`` is always the ``file:line`` of the user's declaration.
"""

from __future__ import annotations

import inspect
import re
import sysconfig
from collections.abc import Callable, Iterable
from difflib import SequenceMatcher
from functools import partial
from importlib import import_module
from pathlib import Path
from traceback import extract_stack, extract_tb
from types import TracebackType
from typing import Any

import attrs

from wavetank.core.errors import (
    BadInput,
    did_you_mean,
    errors_at,
    require_known,
    truncate_name,
)
from wavetank.core.extensions.rule_contract import ContractViolation, check_rule_contract
from wavetank.core.models import built_in_faults, huntable_model_names, model_named
from wavetank.core.modules.added_invariants import added_files
from wavetank.core.runs.step_failures import (
    StepHangs,
    describe_error,
    hang_watchdog,
    running_step,
)
from wavetank.invariants.ghosts import Ghost
from wavetank.invariants.invariant import Invariant, Kind, declared_invariants
from wavetank.model.api.kind_names import QueryError
from wavetank.model.client.controller import Controller
from wavetank.model.cluster.controller_registry import KUBELET_PREFIX
from wavetank.model.digest import digest
from wavetank.model.faults import Faults, fault_label, snake_case
from wavetank.model.interface import Action, Component, Model, Observation, Row, Rule, Schedule
from wavetank.model.signatures import signature

_PACKAGE_DIR = Path(__file__).resolve().parents[2]
_SOURCE_DIRS = (_PACKAGE_DIR, _PACKAGE_DIR.parent / "model", _PACKAGE_DIR.parent / "invariants")

_STDLIB_DIR = sysconfig.get_paths()["stdlib"]

PARAMETERS_BY_KIND: dict[Kind, tuple[str, ...]] = {
    Kind.ALWAYS: ("part",),
    Kind.TRANSITION: ("before", "action", "after"),
    Kind.HISTORY: ("state", "observation"),
    Kind.EVENTUALLY: ("part",),
    Kind.SOMETIMES: ("part",),
}
"""Parameters passed to an invariant function, by invariant kind."""


def is_wavetank_file(filename: str) -> bool:
    """Return whether a file is part of wavetank."""
    path = Path(filename)
    is_inside = any(path.is_relative_to(directory) for directory in _SOURCE_DIRS)
    return is_inside and path.resolve() not in added_files()


def caller_location() -> str:
    """Return ``file:line`` of the innermost caller outside wavetank."""
    for frame in reversed(extract_stack()):
        if not is_wavetank_file(frame.filename) and not frame.filename.startswith("<"):
            return f"{relative_filename(frame.filename)}:{frame.lineno}"
    return "wavetank"


def error_location(trace: TracebackType | None) -> str | None:
    """Return ``file:line`` of the innermost traceback frame in user code, or None."""
    for frame in reversed(extract_tb(trace)):
        name = frame.filename
        if not (
            is_wavetank_file(name) or "site-packages" in name or name.startswith(("<", _STDLIB_DIR))
        ):
            return f"{relative_filename(name)}:{frame.lineno}"
    return None


def relative_filename(filename: str) -> str:
    """Return the path relative to the working directory if it is below it, else unchanged."""
    path = Path(filename)
    return path.relative_to(Path.cwd()).as_posix() if path.is_relative_to(Path.cwd()) else filename


def check_rule(name: str, rule: Any, place: str) -> None:
    """Raise ``BadInput`` unless ``rule`` is a well-formed rule and the model ``name`` exists."""
    require_known("model", name, huntable_model_names(), f"{place}: add_rule")
    if not isinstance(rule, Rule | Schedule):
        raise BadInput(
            f"{place}: add_rule: expected a Rule or the result of fault_rule(...), found {rule!r}"
        )
    action: Any = rule.action
    if not (isinstance(action, type) and issubclass(action, Action)):
        raise BadInput(f"{place}: the rule's action must be a subclass of Action, not {action!r}")
    if not attrs.has(action) or action.__hash__ is None:
        raise BadInput(
            f"{place}: {action.__name__} must be a frozen attrs class: decorate it with @frozen"
        )


def exercise_rule(model: Model[Any], rule: Row[Any], place: str) -> None:
    """Exercise the rule on the first few states; raise ``BadInput`` if it violates the contract.

    These are states of the default configuration. A cluster's fault may be meant for the user's
    manifests, so the exercise just ends if it looks up a name or label that is not there.
    """
    try:
        _exercise_rule(model, rule, place)
    except BadInput as error:
        is_cluster_fault = rule.fault and any(part.name == "kube" for part in model.components)
        if not (is_cluster_fault and isinstance(error.__context__, KeyError | QueryError)):
            raise


def _exercise_rule(model: Model[Any], rule: Row[Any], place: str) -> None:
    description = f"the rule for {rule.action.__name__}"
    _check_fault_name(model, rule, f"{place}: {description}")
    with errors_at(f"{place}: {description}", ContractViolation):
        check_rule_contract(
            model,
            rule,
            lambda call_name, call: _call_user_code(place, f"{description}: {call_name}", call),
        )


def _check_fault_name(model: Model[Any], rule: Row[Any], description: str) -> None:
    """Reject an unknown fault name: its budget would always be exhausted."""
    faults = getattr(model.start(model.config()), "faults", None)
    if rule.fault is None or not isinstance(faults, Faults):
        return
    others = {row.fault for row in model.rules if row.fault and row.action is not rule.action}
    if rule.fault not in {*faults.left, *others}:
        known = sorted({*map(fault_label, (*faults.left, *others))})
        raise BadInput(
            f"{description}: the {model.name} model has no fault "
            f"{rule.fault!r}{did_you_mean(rule.fault, known)}; choose from: {', '.join(known)}"
        )


def check_new_fault_name(model: str, name: str, known: Iterable[str], place: str) -> None:
    """Raise ``BadInput`` if a new fault's name is invalid, reserved or looks like a typo."""
    label = snake_case(name)
    if not re.fullmatch(r"[a-z][a-z0-9_]*", label) or label in ("none", "all"):
        raise BadInput(
            f"{place}: invalid fault name {truncate_name(name)!r}; expected one like rack_outage"
        )
    if label in {spell(each) for each in built_in_faults() for spell in (snake_case, fault_label)}:
        raise BadInput(
            f"{place}: {label} is a fault of another model than {model}; choose another name, or "
            f"share the limit of one of: {', '.join(sorted(known))}"
        )
    for other in sorted(known):
        # A likely typo: the same letters in another order, or a nearly equal spelling.
        is_close = sorted(label) == sorted(other) or SequenceMatcher(a=label, b=other).ratio() > 0.9
        if is_close and other in map(fault_label, built_in_faults()) and label != f"{other}s":
            raise BadInput(
                f"{place}: the {model} model has no fault {name!r}; did you mean {other!r}? "
                "A fault with a limit of its own needs a more distinct name"
            )


def check_controller(controller: Any, place: str) -> None:
    """Raise ``BadInput`` unless ``controller`` is a controller with a valid process name."""
    if not isinstance(controller, Controller):
        raise BadInput(f"{place}: add_controller: expected the result of controller(...)")
    name = controller.name
    if not isinstance(name, str) or not name or name.startswith(KUBELET_PREFIX):
        raise BadInput(
            f"{place}: invalid controller name {name!r}: expected a non-empty string that does "
            f"not start with {KUBELET_PREFIX!r}, which is reserved for kubelets"
        )


def check_model(model: Any, place: str) -> None:
    """Raise ``BadInput`` unless ``model`` is a model that the simulator can run."""
    if not isinstance(model, Model):
        raise BadInput(f"{place}: add_model: expected a Model, found {model!r}")
    if not isinstance(model.name, str) or not re.fullmatch(r"[\w-]+", model.name):
        raise BadInput(
            f"{place}: invalid model name {model.name!r}: use only letters, digits, - and _"
        )
    description = f"model {model.name!r}"
    if not model.rules:
        raise BadInput(f"{place}: {description} has no rules; add at least one")
    for part in model.components:
        if not isinstance(part, Component):
            raise BadInput(
                f"{place}: {description}: its components must be Component(name, of), not {part!r}"
            )
    state = _call_user_code(
        place, f"{description}: start(config())", lambda: model.start(model.config())
    )
    _call_user_code(
        place,
        f"{description}: hashing its initial state, which must be immutable,",
        lambda: (hash(state), digest(state)),
    )
    for part in model.components:
        _call_user_code(place, f"{description}: component {part.name!r}", partial(part.of, state))
    _call_user_code(place, f"{description}: recovery(state)", lambda: tuple(model.recovery(state)))


def check_scene_and_invariants(scene: Any, invariants: Any, place: str) -> None:
    """Raise ``BadInput`` unless ``scene`` and ``invariants`` are valid for ``add_model``."""
    if not isinstance(scene, str) and not hasattr(scene, "cards"):
        raise BadInput(f"{place}: add_model: scene must be a Scene or a module, not {scene!r:.60}")
    if not isinstance(invariants, tuple):
        raise BadInput(f"{place}: add_model: invariants must be a tuple of module names")
    for module in (*invariants, *([scene] if scene and isinstance(scene, str) else [])):
        _call_user_code(
            place, f"add_model: importing module {module!r}", partial(import_module, module)
        )


class _ValidationStep(Action):
    """Placeholder action for the hang watchdog while user code is being validated."""


def _call_user_code(place: str, description: str, call: Callable[[], Any]) -> Any:
    """Return the result of a user's function; raise ``BadInput`` if it raises or hangs."""
    try:
        with hang_watchdog(), running_step(_ValidationStep()):
            return call()
    except StepHangs:
        raise BadInput(f"{place}: {description} does not terminate") from None
    except Exception as error:
        location = error_location(error.__traceback__) or place
        raise BadInput(f"{location}: {description} raises {describe_error(error)}") from None


def check_invariants(invariants: Iterable[Invariant]) -> None:
    """Raise ``BadInput`` for the first invariant that could not be checked as it is declared."""
    for inv in invariants:
        where = f"{_definition_location(inv.check)}: invariant {inv.name}"
        _check_decorator_arguments(inv, where)
        _check_component_exists(where, inv.component)
        _check_ghosts(inv, where)
        check_signature(
            inv.check, inv.name, _expected_parameters(inv), f"{where}: @{inv.kind.value}"
        )


def _definition_location(function: Callable[..., Any]) -> str:
    code = inspect.unwrap(function).__code__
    return f"{relative_filename(code.co_filename)}:{code.co_firstlineno}"


def _check_component_exists(where: str, component: str) -> None:
    components: list[str] = []
    for name in huntable_model_names():
        parts = [part.name for part in model_named(name).components]
        if component in parts:
            return
        components += parts
    known = list(dict.fromkeys(components))
    raise BadInput(
        f"{where}: no model has a component "
        f"{component!r}{did_you_mean(component, known)}; choose from: {', '.join(known)}"
    )


def _check_decorator_arguments(inv: Invariant, where: str) -> None:
    """Validate the arguments of the invariant's decorator."""
    round_counts: dict[str, Any] = {"lasting": inv.lasting}
    if not callable(inv.within):
        round_counts["within"] = inv.within
    for name, value in round_counts.items():
        if type(value) is not int or value < 0:
            raise BadInput(
                f"{where}: {name} must be a non-negative number of rounds, not {value!r}"
            )
    tuple_fields: dict[str, Any] = {
        "ghosts": inv.ghosts,
        "sees": inv.sees,
        "by": inv.by,
        "of": inv.of,
    }
    for name, value in tuple_fields.items():
        if value is not None and not isinstance(value, tuple):
            raise BadInput(
                f"{where}: {name} must be a tuple, as in {name}=(one,), not {value!r:.60}"
            )
    for kind in inv.sees or ():
        if not (isinstance(kind, type) and issubclass(kind, Observation)):
            raise BadInput(
                f"{where}: sees contains {kind!r}, which is not a subclass of Observation"
            )


def _check_ghosts(inv: Invariant, where: str) -> None:
    ghosts: tuple[Any, ...] = inv.ghosts
    for ghost in ghosts:
        if not isinstance(ghost, Ghost):
            name = getattr(ghost, "__name__", repr(ghost))
            raise BadInput(
                f"{where}: {name} is not a ghost "
                "variable: decorate it with @ghost(component, start=...)"
            )
        place = _definition_location(ghost.fold)
        for other in (each for inv in declared_invariants() for each in inv.ghosts):
            if other.name == ghost.name and _definition_location(other.fold) != place:
                raise BadInput(
                    f"{place}: ghost {ghost.name}: this name is already defined at "
                    f"{_definition_location(other.fold)}; choose a different name"
                )
        _check_component_exists(f"{place}: ghost {ghost.name}", ghost.component)
        parameters = ("value", "before", "seen", "after")
        check_signature(ghost.fold, ghost.name, parameters, f"{place}: ghost {ghost.name}: @ghost")


def _expected_parameters(inv: Invariant) -> tuple[str, ...]:
    """Return the names of the arguments that the checker passes to an invariant."""
    parameters = PARAMETERS_BY_KIND[inv.kind]
    if inv.each is not None:
        parameters = ("key", *parameters) if inv.kind is Kind.TRANSITION else ("key", "value")
    if inv.kind is Kind.TRANSITION and inv.sees is not None:
        parameters = (*parameters, "observed")
    return (*parameters, *(ghost.name for ghost in inv.ghosts))


def check_signature(
    function: Callable[..., Any], name: str, parameters: tuple[str, ...], caller: str
) -> None:
    """Raise ``BadInput``, which starts with ``caller``, unless the function takes these."""
    try:
        signature(function).bind(*parameters)
    except TypeError:
        expected = ", ".join(parameters)
        raise BadInput(
            f"{caller} calls it with ({expected}); write def {name}({expected})"
        ) from None
