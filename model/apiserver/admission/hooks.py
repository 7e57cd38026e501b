"""Mutating and validating admission webhooks.

Models ``apiserver/pkg/admission/plugin/webhook`` (generic, mutating, validating, predicates). A
webhook configuration determines which webhooks are called and their failure policy. The behaviour
of a webhook is a value (see ``behaviour``), or else it is real (see ``real_hooks``). No simulated
time passes during a call: a response slower than ``timeoutSeconds`` counts as a timeout. Not
modelled: match conditions of simulated webhooks, and patches to bindings and evictions.
"""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from typing import Any

from wavetank.model.api.carried import items_of, text_of, within
from wavetank.model.api.causes import Cause
from wavetank.model.api.codec import Undecodable, decode
from wavetank.model.api.kinds import defined_kinds
from wavetank.model.api.namespace import Namespace
from wavetank.model.api.objects import as_stored, decode_object, encode_object
from wavetank.model.api.selectors import LabelSelector, matches
from wavetank.model.api.service import SERVICE_NAME_LABEL, EndpointSlice, Service
from wavetank.model.api.webhooks import (
    MutatingWebhookConfiguration,
    ValidatingWebhookConfiguration,
)
from wavetank.model.api.wire import Rest, freeze, thaw
from wavetank.model.apiserver.admission.about import DELETE, About
from wavetank.model.apiserver.admission.behaviour import (
    Down,
    InCluster,
    Unanswered,
    Verdict,
    behaviour_in,
)
from wavetank.model.apiserver.admission.lifecycle import definition_of
from wavetank.model.apiserver.admission.recorded import MUTATE, REINVOKE, VALIDATE, Recorded
from wavetank.model.apiserver.asks import FromCache, Part, SomeFromCache
from wavetank.model.apiserver.custom import struct_of_row
from wavetank.model.apiserver.json_patch import json_patch
from wavetank.model.apiserver.reading import Unreadable, as_struct
from wavetank.model.apiserver.requests import Response, Told
from wavetank.model.apiserver.terms import Terms
from wavetank.model.apiserver.unpatchable import Unpatchable
from wavetank.model.evolve import evolve
from wavetank.model.values import frozen

_CONFIGURATIONS = (MutatingWebhookConfiguration.kind, ValidatingWebhookConfiguration.kind)
_BEHAVES = "(behaves)"
"""Internal key of a webhook entry that holds the behaviour from its configuration's annotations."""
OWNER = "(owner)"
"""Internal key of a webhook entry that holds the name of its configuration."""
_UNRESOLVED = "(unresolved)"
"""Internal key of a webhook entry that holds why its Service reference has no address."""

POSTED = {"binding": ("", "Binding"), "eviction": ("policy", "Eviction")}
"""The group and kind of the object that is posted to each of these pod subresources."""


@frozen
class Mutated:
    """The state of one round of calls to the mutating webhooks.

    - ``obj``: the object as mutated so far.
    - ``asked``: the indices of webhooks with ``reinvocationPolicy: IfNeeded`` that have been called
      since the last change.
    - ``due``: the indices of such webhooks that must be reinvoked.
    """

    obj: Any
    asked: frozenset[int] = frozenset()
    due: frozenset[int] = frozenset()

    def then(self, obj: Any) -> Mutated:
        """Record a mutation's result; a change marks the webhooks in ``asked`` for reinvocation."""
        return self if obj == self.obj else Mutated(obj, due=self.due | self.asked)


def changed_by_hooks(about: About, terms: Terms, before: Mutated | None = None) -> Part:
    """Call the mutating webhooks; return a :class:`Mutated` or a rejection.

    On the reinvocation pass, ``before`` is the result of the first pass.
    """
    done = before or Mutated(about.obj)
    for index, hook in enumerate((yield from _hooks(MutatingWebhookConfiguration.kind, about))):
        about = evolve(about, obj=done.obj)
        if before is not None and index not in done.due:
            continue
        if not (yield from is_for(hook, about, terms)):
            continue
        if _is_real(hook, terms):
            changed = yield from _called(hook, about, terms, REINVOKE if before else MUTATE)
            if isinstance(changed, Response):
                return changed
            done = done.then(changed)
        else:
            verdict = _asked((yield from _as_it_runs(hook, about)), about, terms)
            if isinstance(verdict, Response):
                return verdict
            if verdict.patch and about.subresource not in POSTED:
                changed = _patched(hook, about, verdict)
                if isinstance(changed, Response):
                    return changed
                done = done.then(changed)
        if text_of(hook, "reinvocationPolicy") == "IfNeeded":
            done = evolve(done, asked=done.asked | {index})
    return done


def refused_by_hooks(about: About, terms: Terms) -> Part:
    """Call the validating webhooks; return the first rejection, or None if all allow."""
    rejection = None
    for hook in (yield from _hooks(ValidatingWebhookConfiguration.kind, about)):
        if not (yield from is_for(hook, about, terms)):
            continue
        if _is_real(hook, terms):  # each of these is called, whatever the others respond
            result = yield from _called(hook, about, terms, VALIDATE)
            if rejection is None and isinstance(result, Response):
                rejection = result
        else:
            verdict = _asked((yield from _as_it_runs(hook, about)), about, terms)
            if isinstance(verdict, Response):
                return rejection or verdict
    return rejection


def _is_real(hook: Rest, terms: Terms) -> bool:
    """Return whether the webhook is really called: no simulated behaviour takes precedence."""
    admission = terms.admission
    return (
        isinstance(admission.others, Recorded)
        and hook.get(_BEHAVES) is None
        and text_of(hook, "name") not in admission.webhooks
    )


def _called(hook: Rest, about: About, terms: Terms, phase: str) -> Part:
    # Imported on demand: only external clients have real webhooks.
    from wavetank.model.apiserver.admission.real_hooks import called

    return called(hook, about, terms, phase)


# -- webhook matching ---------------------------------------------------------------------------


def _hooks(kind: str, about: About) -> Part:
    """Return the webhooks in configuration order; none for a request on a webhook configuration."""
    if about.subject.kind in _CONFIGURATIONS:
        return ()
    found = yield SomeFromCache(kind)
    return tuple(
        hook.set(_BEHAVES, behaviour_in(each.metadata.annotations, text_of(hook, "name"))).set(
            OWNER, each.metadata.name
        )
        for each in found
        for _, hook in items_of(each.rest, "webhooks")
    )


def equivalent_versions(hook: Rest, about: About, terms: Terms) -> Part:
    """Return the apiVersions in which the webhook may get the request, the request's own first."""
    row = about.row
    served = [terms.api_version or row.api_version]
    if text_of(hook, "matchPolicy") != "Exact":
        served += [row.api_version, *row.served]
        if about.defined and _is_real(hook, terms) and (found := (yield from definition_of(row))):
            served += [each.api_version for _, each in defined_kinds(found)]
    return tuple(served)


def has_rule_for(hook: Rest, about: About, api_versions: tuple[str, ...]) -> bool:
    """Return whether a rule of the webhook matches the request in one of these apiVersions."""
    versions = tuple(each.rpartition("/")[2] for each in api_versions)
    return any(_names(rule, about, versions) for _, rule in items_of(hook, "rules"))


def is_for(hook: Rest, about: About, terms: Terms) -> Part:
    """Return whether the webhook's rules and selectors match the request."""
    if isinstance(recorded := terms.admission.others, Recorded) and _is_real(hook, terms):
        if (requested := recorded.as_requested(about)) is None:
            return False
        about = requested
    if not has_rule_for(hook, about, (yield from equivalent_versions(hook, about, terms))):
        return False
    objects = [each for each in (about.obj, about.old) if each is not None]
    if not any(_selects(hook, "objectSelector", each.metadata.labels) for each in objects):
        return False
    namespace = about.subject.metadata.namespace
    if about.subject.kind == Namespace.kind:
        return _selects(hook, "namespaceSelector", about.subject.metadata.labels)
    if not namespace or not within(hook, "namespaceSelector"):
        return True
    cached = yield FromCache(Namespace.kind, namespace)
    labels: Mapping[str, str] = {"kubernetes.io/metadata.name": namespace}
    return _selects(
        hook, "namespaceSelector", labels if cached is None else cached.obj.metadata.labels
    )


def _selects(hook: Rest, field: str, labels: Mapping[str, str]) -> bool:
    try:
        return matches(decode(LabelSelector, thaw(within(hook, field))), labels)
    except Undecodable:
        return False


def _names(rule: Rest, about: About, versions: tuple[str, ...]) -> bool:
    """Return whether a rule matches the request's operation and resource."""
    row = about.row
    scope = rule.get("scope", "*")
    if scope not in ("*", "Namespaced" if about.subject.metadata.namespace else "Cluster"):
        return False
    return (
        _has(rule, "operations", (about.operation,))
        and _has(rule, "apiGroups", (row.group,))
        and _has(rule, "apiVersions", versions)
        and not {*_resources(row.plural, about.subresource)}.isdisjoint(rule.get("resources", ()))
    )


def _has(rule: Rest, field: str, words: tuple[str, ...]) -> bool:
    return any(word in ("*", *words) for word in rule.get(field, ()))


def _resources(plural: str, subresource: str) -> tuple[str, ...]:
    """Return the rule patterns that match a resource; a bare ``*`` matches no subresource."""
    if not subresource:
        return (plural, "*", f"{plural}/*", "*/*")
    return (f"{plural}/{subresource}", f"*/{subresource}", f"{plural}/*", "*/*")


def _as_it_runs(hook: Rest, about: About) -> Part:
    """Return the webhook, marked as down if it runs in-cluster and its Service has no backend."""
    if not isinstance(hook.get(_BEHAVES), InCluster):
        return hook
    reference = within(hook, "clientConfig", "service")
    namespace, name = text_of(reference, "namespace"), text_of(reference, "name")
    cached = yield FromCache(Service.kind, f"{namespace}/{name}")
    down, number = hook.set(_BEHAVES, Down()), reference.get("port", 443)
    if cached is None:
        return down.set(_UNRESOLVED, f'service "{name}" not found')
    if cached.obj.spec.type == "ExternalName":
        return hook
    ports = [each.name for each in cached.obj.spec.ports if each.port == number]
    if not ports:
        return down.set(_UNRESOLVED, f'no service port {number} found for service "{name}"')
    ready = [
        endpoint.target_ref
        for each in (yield SomeFromCache(EndpointSlice.kind, namespace))
        if each.metadata.labels.get(SERVICE_NAME_LABEL) == name
        and any(port.name in ports for port in each.ports)
        for endpoint in each.endpoints
        if endpoint.ready
    ]
    if about.subject.kind != EndpointSlice.kind:
        return hook if ready else down
    for pod in ready:  # the write under review may be the one that removes a lost pod
        if pod is None or (yield FromCache("Pod", f"{namespace}/{pod.name}")):
            return hook
    return down


# -- webhook calls ------------------------------------------------------------------------------


def review_of(about: About, dry_run: bool) -> Iterator[tuple[str, Any]]:
    """Yield the fields of the AdmissionReview's ``request``."""
    row, metadata = about.row, about.subject.metadata
    group = {"group": row.group, "version": row.version}
    posted_group, kind = POSTED.get(about.subresource, (row.group, row.kind))
    yield "kind", {**group, "group": posted_group, "kind": kind}
    yield "resource", {**group, "resource": row.plural}
    if about.subresource:
        yield "subResource", about.subresource
    yield "name", metadata.name
    yield "namespace", metadata.namespace
    yield "operation", about.operation
    yield "dryRun", dry_run
    for name, obj in (("object", about.obj), ("oldObject", about.old)):
        data = None if obj is None else encode_object(obj)
        if data is not None and about.subresource in POSTED:
            version = f"{posted_group}/v1".removeprefix("/")
            data = {"apiVersion": version, "kind": kind, "metadata": data["metadata"]}
        yield name, data


def _asked(hook: Rest, about: About, terms: Terms) -> Verdict | Response:
    """Call the webhook; return its verdict or a rejection. Failures follow ``failurePolicy``."""
    name = text_of(hook, "name")
    admission = terms.admission
    webhook = hook.get(_BEHAVES) or admission.webhooks.get(name, admission.others)
    result = webhook.answer(freeze(dict(review_of(about, terms.dry_run))))
    seconds = hook.get("timeoutSeconds", 10)
    if isinstance(result, Unanswered) and result.after is not None and result.after < seconds:
        result = result.late
    if isinstance(result, Verdict):
        return result if result.allowed else denied(name, result)
    if text_of(hook, "failurePolicy") == "Ignore":
        return Verdict()
    why = hook.get(_UNRESOLVED) or why_unanswered(result)
    post = f'Post "{address_of(hook)}?timeout={seconds}s": {why}'
    return internal_error(f'failed calling webhook "{name}": failed to call webhook: {post}')


def why_unanswered(found: Unanswered) -> str:
    """Return Go's error text for a failed webhook call."""
    return "connect: connection refused" if found.after is None else "context deadline exceeded"


def address_of(hook: Rest) -> str:
    """Return the webhook's URL, derived from its ``clientConfig``."""
    client = within(hook, "clientConfig")
    service = within(client, "service")
    if not service:
        return text_of(client, "url")
    host = f"{text_of(service, 'name')}.{text_of(service, 'namespace')}.svc"
    return f"https://{host}:{service.get('port', 443)}/{text_of(service, 'path').lstrip('/')}"


def internal_error(why: str) -> Response:
    """Return a 500 InternalError response for a failed dependency of the server."""
    return Told(
        500, "InternalError", f"Internal error occurred: {why}", causes=(Cause("", "", why),)
    )


def denied(name: str, verdict: Verdict) -> Response:
    """Return the response for a webhook's denial, with a status code of at least 400."""
    why = verdict.message or verdict.reason
    text = f'admission webhook "{name}" denied the request'
    message = f"{text}: {why}" if why else f"{text} without explanation"
    return Told(max(verdict.code, 400), verdict.reason, message)


def patched_deletion(name: str) -> Response:
    """Return the error for a webhook that responds to a deletion with a patch."""
    message = "attempted to modify the object, which is not supported for this operation"
    return internal_error(f'admission webhook "{name}" {message}')


def _patched(hook: Rest, about: About, verdict: Verdict) -> Any:
    """Return the object with the webhook's patch and defaults applied, or an error response."""
    name = text_of(hook, "name")
    if about.operation == DELETE:
        return patched_deletion(name)
    try:
        data = json_patch(encode_object(about.obj), thaw(verdict.patch))
        if struct := struct_of_row(about.row):
            data, _ = as_struct(data, struct, f"the patched object is no {about.row.kind}")
        return as_stored(decode_object(data, row=about.row))
    except (Unpatchable, Undecodable, Unreadable) as error:
        return internal_error(str(error))
