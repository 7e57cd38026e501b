"""Calls the mutating and validating admission webhooks that match a request.

Models the dispatchers in ``apiserver/pkg/admission/plugin/webhook``. The behaviour of a webhook is
a value (see ``behaviour``), or else it is real (see ``real_hooks``). No simulated time passes
during a call: a response slower than ``timeoutSeconds`` counts as a timeout. Not modelled: match
conditions of simulated webhooks, and patches to bindings and evictions.
"""

from __future__ import annotations

from typing import Any

from wavetank.model.api.codec import Undecodable
from wavetank.model.api.json_mapping import Rest, freeze, thaw
from wavetank.model.api.object_codec import as_stored, decode_object, encode_object
from wavetank.model.api.service import SERVICE_NAME_LABEL, EndpointSlice, Service
from wavetank.model.api.untyped_fields import items_of, text_of, within
from wavetank.model.api.webhooks import (
    MutatingWebhookConfiguration,
    ValidatingWebhookConfiguration,
)
from wavetank.model.apiserver.admission.attributes import DELETE, About
from wavetank.model.apiserver.admission.recorded_replies import MUTATE, REINVOKE, VALIDATE
from wavetank.model.apiserver.admission.simulated_webhooks import (
    Down,
    InCluster,
    Unanswered,
    Verdict,
    behaviour_in,
)
from wavetank.model.apiserver.admission.webhook_requests import (
    BEHAVES,
    OWNER,
    POSTED,
    address_of,
    denied,
    internal_error,
    is_for,
    is_real,
    patched_deletion,
    review_of,
    why_unanswered,
)
from wavetank.model.apiserver.body_decoding import Unreadable, as_struct
from wavetank.model.apiserver.custom_resources import struct_of_row
from wavetank.model.apiserver.effects import FromCache, Part, SomeFromCache
from wavetank.model.apiserver.handler_options import Terms
from wavetank.model.apiserver.json_patch import json_patch
from wavetank.model.apiserver.patch_errors import Unpatchable
from wavetank.model.apiserver.requests import Response
from wavetank.model.evolve import evolve
from wavetank.model.values import frozen

_CONFIGURATIONS = (MutatingWebhookConfiguration.kind, ValidatingWebhookConfiguration.kind)
_UNRESOLVED = "(unresolved)"
"""Internal key of a webhook entry that holds why its Service reference has no address."""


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
        if is_real(hook, terms):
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
        if is_real(hook, terms):  # each of these is called, whatever the others respond
            result = yield from _called(hook, about, terms, VALIDATE)
            if rejection is None and isinstance(result, Response):
                rejection = result
        else:
            verdict = _asked((yield from _as_it_runs(hook, about)), about, terms)
            if isinstance(verdict, Response):
                return rejection or verdict
    return rejection


def _called(hook: Rest, about: About, terms: Terms, phase: str) -> Part:
    # Imported on demand: only external clients have real webhooks.
    from wavetank.model.apiserver.admission.real_webhooks import called

    return called(hook, about, terms, phase)


def _hooks(kind: str, about: About) -> Part:
    """Return the webhooks in configuration order; none for a request on a webhook configuration."""
    if about.subject.kind in _CONFIGURATIONS:
        return ()
    found = yield SomeFromCache(kind)
    return tuple(
        hook.set(BEHAVES, behaviour_in(each.metadata.annotations, text_of(hook, "name"))).set(
            OWNER, each.metadata.name
        )
        for each in found
        for _, hook in items_of(each.rest, "webhooks")
    )


def _as_it_runs(hook: Rest, about: About) -> Part:
    """Return the webhook, marked as down if it runs in-cluster and its Service has no backend."""
    if not isinstance(hook.get(BEHAVES), InCluster):
        return hook
    reference = within(hook, "clientConfig", "service")
    namespace, name = text_of(reference, "namespace"), text_of(reference, "name")
    cached = yield FromCache(Service.kind, f"{namespace}/{name}")
    down, number = hook.set(BEHAVES, Down()), reference.get("port", 443)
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


def _asked(hook: Rest, about: About, terms: Terms) -> Verdict | Response:
    """Call the webhook; return its verdict or a rejection. Failures follow ``failurePolicy``."""
    name = text_of(hook, "name")
    admission = terms.admission
    webhook = hook.get(BEHAVES) or admission.webhooks.get(name, admission.others)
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
