"""ValidatingAdmissionPolicy admission plugin: evaluates the CEL expressions of bound policies.

Models ``apiserver/pkg/admission/plugin/policy/validating``. An expression that the evaluator does
not support, or that uses ``authorizer``, admits the request; :func:`unevaluated` lists those. Not
modelled: audit annotations, cost limits and type checking.
"""

from __future__ import annotations

import re
from collections.abc import Iterator, Mapping
from typing import Any

from wavetank.model.api.causes import Cause
from wavetank.model.api.codec import Undecodable, decode
from wavetank.model.api.json_mapping import Rest, thaw
from wavetank.model.api.kind_table import KINDS
from wavetank.model.api.namespace import Namespace
from wavetank.model.api.object_codec import encode_object
from wavetank.model.api.rbac import ADMINISTRATOR
from wavetank.model.api.selectors import LabelSelector, matches
from wavetank.model.api.structural.cel_validation import Failed, Rules
from wavetank.model.api.untyped_fields import items_of, text_of, within
from wavetank.model.apiserver.admission.attributes import About
from wavetank.model.apiserver.admission.config import POLICY_BINDING_KIND, POLICY_KIND
from wavetank.model.apiserver.admission.webhook_requests import is_for, review_of
from wavetank.model.apiserver.custom_resources import row_of_kind
from wavetank.model.apiserver.effects import FromCache, Part, SomeFromCache
from wavetank.model.apiserver.handler_options import Terms
from wavetank.model.apiserver.requests import Told
from wavetank.model.values import frozen

_CODES = {"Unauthorized": 401, "Forbidden": 403, "RequestEntityTooLarge": 413}
_EVERYTHING = Rest(dict.fromkeys(("operations", "apiGroups", "apiVersions"), ("*",))).set(
    "resources", ("*/*",)
)


@frozen
class Failure:
    """A failed validation: its ``policy``, ``binding``, ``message`` and Status ``reason``."""

    policy: str
    binding: str
    message: str
    reason: str = "Invalid"


def refused_by_policies(about: About, terms: Terms) -> Part:
    """Return the rejection by the first policy that denies the request, or None."""
    failures: list[Failure] = yield from _failures(about, terms, "Deny")
    if not failures:
        return None
    first, row = failures[0], about.row
    why = (
        f"ValidatingAdmissionPolicy '{first.policy}' with binding '{first.binding}' "
        f"denied request: {first.message}"
    )
    resource = f"{row.plural}.{row.group}".removesuffix(".")
    message = f'{resource} "{about.name}" is forbidden: {why}'
    return Told(_CODES.get(first.reason, 422), first.reason, message, causes=(Cause("", "", why),))


def policy_warnings(about: About, terms: Terms) -> Part:
    """Return the warnings of the bindings whose action is ``Warn``."""
    return tuple(
        f"Validation failed for ValidatingAdmissionPolicy '{each.policy}' with binding "
        f"'{each.binding}': {each.message}"
        for each in (yield from _failures(about, terms, "Warn"))
    )


def _failures(about: About, terms: Terms, action: str) -> Part:
    """Return the failures under the bindings that have this validation action."""
    rules, found = terms.admission.rules, list[Failure]()
    if rules is None or about.subject.kind in (POLICY_KIND, POLICY_BINDING_KIND):
        return found
    for binding in (yield SomeFromCache(POLICY_BINDING_KIND)):
        bound = binding.spec.rest
        cached = yield FromCache(POLICY_KIND, text_of(bound, "policyName"))
        if cached is None or action not in (bound.get("validationActions") or ()):
            continue
        spec = cached.obj.spec.rest
        if not (yield from _selects(within(spec, "matchConstraints"), about, terms)):
            continue
        if not (yield from _selects(within(bound, "matchResources"), about, terms)):
            continue
        names = cached.obj.metadata.name, binding.metadata.name
        parameters = yield from _parameters(spec, within(bound, "paramRef"), about)
        if isinstance(parameters, str):
            if spec.get("failurePolicy") != "Ignore":
                found.append(Failure(*names, f"failed to configure binding: {parameters}"))
            continue
        variables = yield from _request_variables(about, terms)
        for each in parameters:
            results = _validate(spec, rules, variables | {"params": each})
            found += (Failure(*names, *result) for result in results)
    return found


def _selects(match: Rest, about: About, terms: Terms) -> Part:
    """Return whether a ``MatchResources`` selects the request. Without rules, any resource does."""

    def by_any(rules: tuple[Rest, ...]) -> Part:
        named = (r for r in rules if about.name in (r.get("resourceNames") or (about.name,)))
        return (yield from is_for(match.set("rules", tuple(named)), about, terms))

    if (yield from by_any(match.get("excludeResourceRules") or ())):
        return False
    return (yield from by_any(match.get("resourceRules") or (_EVERYTHING,)))


def _parameters(policy: Rest, reference: Rest, about: About) -> Part:
    """Return the parameter objects as JSON data, or the reason why the binding is unusable."""
    of_kind = within(policy, "paramKind")
    if not of_kind or not reference:
        return [None]
    kind, group = text_of(of_kind, "kind"), text_of(of_kind, "apiVersion").rpartition("/")[0]
    row = KINDS.get(kind)
    if row is None or row.group != group:
        row = yield from row_of_kind(f"{kind}.{group}")
    if row is None:
        return f"failed to find resource referenced by paramKind: {kind}"
    namespace = text_of(reference, "namespace") or about.subject.metadata.namespace
    if row.namespaced and not namespace:
        return (
            "cannot use namespaced paramRef in policy binding that matches cluster-scoped resources"
        )
    objects = yield SomeFromCache(row.name, namespace if row.namespaced else "")
    found = [encode_object(each) for each in objects if _is_referenced(each, reference)]
    if found or reference.get("parameterNotFoundAction") == "Allow":
        return found
    return "no params found for policy binding with `Deny` parameterNotFoundAction"


def _is_referenced(obj: Any, reference: Rest) -> bool:
    if name := text_of(reference, "name"):
        return bool(obj.metadata.name == name)
    try:
        selector = decode(LabelSelector, thaw(within(reference, "selector")))
    except Undecodable:
        return False
    return matches(selector, obj.metadata.labels)


def _request_variables(about: About, terms: Terms) -> Part:
    request, user = dict(review_of(about, terms.dry_run)), terms.user or ADMINISTRATOR
    variables = {name: request.pop(name) for name in ("object", "oldObject")}
    request["userInfo"] = {"username": user.name, "groups": list(user.groups)}
    request |= {"requestKind": request["kind"], "requestResource": request["resource"]}
    cached = yield FromCache(Namespace.kind, about.subject.metadata.namespace)
    namespace = None if cached is None else encode_object(cached.obj)
    return variables | {"request": request, "namespaceObject": namespace}


def _validate(policy: Rest, rules: Rules, given: Mapping[str, Any]) -> Iterator[tuple[str, str]]:
    """Yield the message and reason of each validation that fails."""
    values: dict[str, Any] = {}
    unknown, variables = set[str](), {**given, "variables": values}

    def evaluate(expression: str) -> Any:
        """Return the value of an expression, or None if it cannot be evaluated."""
        used = re.findall(r"\bvariables\.(\w+)", expression)
        if not _is_supported(expression, rules) or not unknown.isdisjoint(used):
            return None
        return rules.evaluate(expression, variables)

    def error(expression: str, result: Failed) -> Iterator[tuple[str, str]]:
        if policy.get("failurePolicy") != "Ignore":
            yield f"expression '{expression}' resulted in error: {result}", "Invalid"

    conditions = {each: evaluate(each) for each in _expressions(policy, "matchConditions")}
    if any(each is None or each is False for each in conditions.values()):
        return
    for expression, result in conditions.items():
        if isinstance(result, Failed):
            yield from error(expression, result)
            return
    for _, entry in items_of(policy, "variables"):
        result = evaluate(text_of(entry, "expression"))
        if result is None:
            unknown.add(text_of(entry, "name"))
        elif not isinstance(result, Failed):  # otherwise an expression that uses it fails
            values[text_of(entry, "name")] = result
    for _, entry in items_of(policy, "validations"):
        expression = text_of(entry, "expression").strip()
        result = evaluate(expression)
        if isinstance(result, Failed):
            yield from error(expression, result)
        elif result is False:
            text = evaluate(entry["messageExpression"]) if entry.get("messageExpression") else None
            message = text if type(text) is str and text.strip() else text_of(entry, "message")
            yield message or f"failed expression: {expression}", entry.get("reason") or "Invalid"


def _expressions(policy: Rest, field: str) -> Iterator[str]:
    return (text_of(each, "expression") for _, each in items_of(policy, field))


def _is_supported(expression: str, rules: Rules | None) -> bool:
    uses_authorizer = re.search(r"(?<![.\w])authorizer\.", expression)
    return rules is not None and not uses_authorizer and rules.understands(expression)


def unevaluated(policy: Rest, rules: Rules | None) -> Iterator[str]:
    """Yield the expressions of a policy's spec that are not evaluated."""
    for field in ("matchConditions", "variables", "validations"):
        yield from (each for each in _expressions(policy, field) if not _is_supported(each, rules))
