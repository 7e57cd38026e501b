"""Webhooks: whoever is configured to is asked before something is written.

Models ``apiserver/pkg/admission/plugin/webhook`` (generic, mutating, validating, predicates). Rules
of this file: a configuration says who is asked and what happens without an answer; how a webhook
behaves is a value (``behaviour``). Time does not pass meanwhile: an answer that takes longer than
``timeoutSeconds`` is none. Left out: match conditions, and webhooks for bindings and evictions.
"""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from typing import Any

from attrs import frozen

from wavetank.model.api.carried import items_of, text_of, within
from wavetank.model.api.causes import Cause
from wavetank.model.api.codec import Undecodable, decode
from wavetank.model.api.namespace import Namespace
from wavetank.model.api.objects import as_stored, decode_object, encode_object
from wavetank.model.api.selectors import LabelSelector, matches
from wavetank.model.api.service import SERVICE_NAME_LABEL, EndpointSlice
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
from wavetank.model.apiserver.asks import FromCache, Part, SomeFromCache
from wavetank.model.apiserver.custom import struct_of_row
from wavetank.model.apiserver.json_patch import json_patch
from wavetank.model.apiserver.reading import Unreadable, as_struct
from wavetank.model.apiserver.requests import Response, Told
from wavetank.model.apiserver.terms import Terms
from wavetank.model.apiserver.unpatchable import Unpatchable
from wavetank.model.evolve import evolve

_CONFIGURATIONS = (MutatingWebhookConfiguration.kind, ValidatingWebhookConfiguration.kind)
_BEHAVES = "(behaves)"
"""Where a webhook, as it is asked here, has what its configuration's annotations say of it."""


@frozen
class Mutated:
    """The ``obj`` after a round of mutating webhooks. Of those that want to see what others change
    after them: the places of those ``asked`` since the last change, and of those ``due``."""

    obj: Any
    asked: frozenset[int] = frozenset()
    due: frozenset[int] = frozenset()

    def then(self, obj: Any) -> Mutated:
        """Somebody has made this of the object."""
        return self if obj == self.obj else Mutated(obj, due=self.due | self.asked)


def changed_by_hooks(about: About, terms: Terms, before: Mutated | None = None) -> Part:
    """What the mutating webhooks make of the object, or why one does not let it in.

    ``before``: the first round, where this is the second.
    """
    done = before or Mutated(about.obj)
    for place, hook in enumerate((yield from _hooks(MutatingWebhookConfiguration.kind, about))):
        about = evolve(about, obj=done.obj)
        if before is not None and place not in done.due:
            continue
        if not (yield from _is_for(hook, about, terms)):
            continue
        verdict = _asked((yield from _as_it_runs(hook)), about, terms)
        if isinstance(verdict, Response):
            return verdict
        if verdict.patch:
            changed = _patched(hook, about, verdict)
            if isinstance(changed, Response):
                return changed
            done = done.then(changed)
        if text_of(hook, "reinvocationPolicy") == "IfNeeded":
            done = evolve(done, asked=done.asked | {place})
    return done


def refused_by_hooks(about: About, terms: Terms) -> Part:
    """Why a validating webhook does not let it in, None when all do."""
    for hook in (yield from _hooks(ValidatingWebhookConfiguration.kind, about)):
        if (yield from _is_for(hook, about, terms)):
            verdict = _asked((yield from _as_it_runs(hook)), about, terms)
            if isinstance(verdict, Response):
                return verdict
    return None


# -- who is asked -------------------------------------------------------------------------------


def _hooks(kind: str, about: About) -> Part:
    """The webhooks of the cluster, in order of their configurations; none for these themselves."""
    if about.subject.kind in _CONFIGURATIONS:
        return ()
    found = yield SomeFromCache(kind)
    return tuple(
        hook.set(_BEHAVES, behaviour_in(each.metadata.annotations, text_of(hook, "name")))
        for each in found
        for _, hook in items_of(each.rest, "webhooks")
    )


def _is_for(hook: Rest, about: About, terms: Terms) -> Part:
    """Whether the webhook is to be asked of this operation on this object."""
    served = [terms.api_version or about.row.api_version]
    if text_of(hook, "matchPolicy") != "Exact":
        served += [about.row.api_version, *about.row.served]
    versions = tuple(each.rpartition("/")[2] for each in served)
    if not any(_names(rule, about, versions) for _, rule in items_of(hook, "rules")):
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
    """Whether a rule is about this operation on this resource."""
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
    """The ways in which a rule can name a resource; ``*`` alone means no subresource."""
    if not subresource:
        return (plural, "*", f"{plural}/*", "*/*")
    return (f"{plural}/{subresource}", f"*/{subresource}", f"{plural}/*", "*/*")


def _as_it_runs(hook: Rest) -> Part:
    """The webhook; one that runs in the cluster is down while no pod of its Service is ready."""
    if not isinstance(hook.get(_BEHAVES), InCluster):
        return hook
    service = within(within(hook, "clientConfig"), "service")
    slices = yield SomeFromCache(EndpointSlice.kind, text_of(service, "namespace"))
    name = text_of(service, "name")
    its = (each for each in slices if each.metadata.labels.get(SERVICE_NAME_LABEL) == name)
    is_up = any(endpoint.ready for each in its for endpoint in each.endpoints)
    return hook if is_up else hook.set(_BEHAVES, Down())


# -- what it answers ----------------------------------------------------------------------------


def review_of(about: About, dry_run: bool) -> Iterator[tuple[str, Any]]:
    """The ``request`` of the AdmissionReview."""
    row, metadata = about.row, about.subject.metadata
    group = {"group": row.group, "version": row.version}
    yield "kind", {**group, "kind": row.kind}
    yield "resource", {**group, "resource": row.plural}
    if about.subresource:
        yield "subResource", about.subresource
    yield "name", metadata.name
    yield "namespace", metadata.namespace
    yield "operation", about.operation
    yield "dryRun", dry_run
    for name, obj in (("object", about.obj), ("oldObject", about.old)):
        yield name, None if obj is None else encode_object(obj)


def _asked(hook: Rest, about: About, terms: Terms) -> Verdict | Response:
    """What the webhook says, with its policy where it says nothing."""
    name = text_of(hook, "name")
    admission = terms.admission
    webhook = hook.get(_BEHAVES) or admission.webhooks.get(name, admission.others)
    found = webhook.answer(freeze(dict(review_of(about, terms.dry_run))))
    seconds = hook.get("timeoutSeconds", 10)
    if isinstance(found, Unanswered) and found.after is not None and found.after < seconds:
        found = found.late
    if isinstance(found, Verdict):
        return found if found.allowed else _denied(name, found)
    if text_of(hook, "failurePolicy") == "Ignore":
        return Verdict()
    post = f'Post "{address_of(hook)}?timeout={seconds}s": {why_unanswered(found)}'
    return internal_error(f'failed calling webhook "{name}": failed to call webhook: {post}')


def why_unanswered(found: Unanswered) -> str:
    """What Go says of it."""
    return "connect: connection refused" if found.after is None else "context deadline exceeded"


def address_of(hook: Rest) -> str:
    """Where a webhook is called, by its ``clientConfig``."""
    client = within(hook, "clientConfig")
    service = within(client, "service")
    if not service:
        return text_of(client, "url")
    host = f"{text_of(service, 'name')}.{text_of(service, 'namespace')}.svc"
    return f"https://{host}:{service.get('port', 443)}/{text_of(service, 'path').lstrip('/')}"


def internal_error(why: str) -> Response:
    """Something that the server needs has failed."""
    return Told(
        500, "InternalError", f"Internal error occurred: {why}", causes=(Cause("", "", why),)
    )


def _denied(name: str, verdict: Verdict) -> Response:
    """The refusal of a webhook, with a code that is one."""
    why = verdict.message or verdict.reason
    text = f'admission webhook "{name}" denied the request'
    message = f"{text}: {why}" if why else f"{text} without explanation"
    return Told(max(verdict.code, 400), verdict.reason, message)


def _patched(hook: Rest, about: About, verdict: Verdict) -> Any:
    """The object after the webhook's patch, its defaults filled in."""
    name = text_of(hook, "name")
    if about.operation == DELETE:
        what = "attempted to modify the object, which is not supported for this operation"
        return internal_error(f'admission webhook "{name}" {what}')
    try:
        data = json_patch(encode_object(about.obj), thaw(verdict.patch))
        if struct := struct_of_row(about.row):
            data, _ = as_struct(data, struct, f"the patched object is no {about.row.kind}")
        return as_stored(decode_object(data, row=about.row))
    except (Unpatchable, Undecodable, Unreadable) as error:
        return internal_error(str(error))
