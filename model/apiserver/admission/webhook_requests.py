"""Which admission webhooks match a request, what they are sent, and how their errors are worded.

Models ``apiserver/pkg/admission/plugin/webhook`` (generic, predicates). ``hook_calls`` calls them.
"""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from typing import Any

from wavetank.model.api.causes import Cause
from wavetank.model.api.codec import Undecodable, decode
from wavetank.model.api.json_mapping import Rest, thaw
from wavetank.model.api.kinds import defined_kinds
from wavetank.model.api.namespace import Namespace
from wavetank.model.api.object_codec import encode_object
from wavetank.model.api.selectors import LabelSelector, matches
from wavetank.model.api.untyped_fields import items_of, text_of, within
from wavetank.model.apiserver.admission.attributes import About
from wavetank.model.apiserver.admission.lifecycle import definition_of
from wavetank.model.apiserver.admission.recorded_replies import Recorded
from wavetank.model.apiserver.admission.simulated_webhooks import Unanswered, Verdict
from wavetank.model.apiserver.effects import FromCache, Part
from wavetank.model.apiserver.handler_options import Terms
from wavetank.model.apiserver.requests import Response, Told

BEHAVES = "(behaves)"
"""Internal key of a webhook entry that holds the behaviour from its configuration's annotations."""
OWNER = "(owner)"
"""Internal key of a webhook entry that holds the name of its configuration."""

POSTED = {"binding": ("", "Binding"), "eviction": ("policy", "Eviction")}
"""The group and kind of the object that is posted to each of these pod subresources."""


# -- webhook matching ---------------------------------------------------------------------------


def is_real(hook: Rest, terms: Terms) -> bool:
    """Return whether the webhook is really called: no simulated behaviour takes precedence."""
    admission = terms.admission
    return (
        isinstance(admission.others, Recorded)
        and hook.get(BEHAVES) is None
        and text_of(hook, "name") not in admission.webhooks
    )


def equivalent_versions(hook: Rest, about: About, terms: Terms) -> Part:
    """Return the apiVersions in which the webhook may get the request, the request's own first."""
    row = about.row
    served = [terms.api_version or row.api_version]
    if text_of(hook, "matchPolicy") != "Exact":
        served += [row.api_version, *row.served]
        if about.defined and is_real(hook, terms) and (found := (yield from definition_of(row))):
            served += [each.api_version for _, each in defined_kinds(found)]
    return tuple(served)


def has_rule_for(hook: Rest, about: About, api_versions: tuple[str, ...]) -> bool:
    """Return whether a rule of the webhook matches the request in one of these apiVersions."""
    versions = tuple(each.rpartition("/")[2] for each in api_versions)
    return any(_names(rule, about, versions) for _, rule in items_of(hook, "rules"))


def is_for(hook: Rest, about: About, terms: Terms) -> Part:
    """Return whether the webhook's rules and selectors match the request."""
    if isinstance(recorded := terms.admission.others, Recorded) and is_real(hook, terms):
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


# -- reviews and errors -------------------------------------------------------------------------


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
