"""Admission: everybody who has a say is asked, in order, before something is written.

Models ``pkg/kubeapiserver/options/plugins.go`` and ``apiserver/pkg/admission`` (chain.go,
reinvocation.go). Rules of this file: first those that may change the object, then validation, which
is not done here, then those that may only refuse; quotas last, for they are charged. Typed requests
and those over HTTP come through the same two functions.
"""

from __future__ import annotations

from collections.abc import Callable, Generator, Mapping
from typing import Any

from wavetank.model.api.defaults import qos_class
from wavetank.model.api.ingress import Ingress
from wavetank.model.api.node import Node
from wavetank.model.api.pod import Pod
from wavetank.model.api.quota import PriorityClass
from wavetank.model.api.storage import PersistentVolume, PersistentVolumeClaim
from wavetank.model.apiserver.admission import config
from wavetank.model.apiserver.admission.about import CREATE, DELETE, RESIZE, UPDATE, About
from wavetank.model.apiserver.admission.accounts import with_account
from wavetank.model.apiserver.admission.default_classes import (
    with_ingress_class,
    with_storage_class,
)
from wavetank.model.apiserver.admission.growing_claims import may_grow
from wavetank.model.apiserver.admission.hooks import (
    changed_by_hooks,
    refused_by_hooks,
)
from wavetank.model.apiserver.admission.lifecycle import ending_definition, namespace_refuses
from wavetank.model.apiserver.admission.limits import with_default_limits, within_limits
from wavetank.model.apiserver.admission.new_nodes import with_taint
from wavetank.model.apiserver.admission.priority import (
    one_default,
    with_priority,
    with_same_priority,
)
from wavetank.model.apiserver.admission.quota import within_quota
from wavetank.model.apiserver.admission.runtimes import with_runtime
from wavetank.model.apiserver.admission.size import too_large
from wavetank.model.apiserver.admission.storage_in_use import with_protection
from wavetank.model.apiserver.admission.tolerations import with_tolerations
from wavetank.model.apiserver.asks import Part
from wavetank.model.apiserver.requests import Response
from wavetank.model.apiserver.terms import Terms
from wavetank.model.apiserver.transaction import Prepared
from wavetank.model.etcd.requests import KeyValue
from wavetank.model.evolve import evolve

Plugins = Mapping[tuple[str, str], Mapping[str, Callable[[About], Any]]]
"""By kind and occasion: the plugins that are asked, by name and in order."""

_CHANGING: Plugins = {
    (Pod.kind, CREATE): {
        config.LIMIT_RANGER: with_default_limits,
        config.SERVICE_ACCOUNT: with_account,
        config.PRIORITY: with_priority,
        config.TOLERATIONS: with_tolerations,
        config.RUNTIME: with_runtime,
    },
    (Pod.kind, UPDATE): {config.PRIORITY: with_same_priority, config.TOLERATIONS: with_tolerations},
    (Pod.kind, RESIZE): {config.LIMIT_RANGER: with_default_limits},
    (Node.kind, CREATE): {config.NODE_TAINT: with_taint},
    (PersistentVolume.kind, CREATE): {config.STORAGE_IN_USE: with_protection},
    (PersistentVolumeClaim.kind, CREATE): {
        config.STORAGE_CLASS: with_storage_class,
        config.STORAGE_IN_USE: with_protection,
    },
    (Ingress.kind, CREATE): {config.INGRESS_CLASS: with_ingress_class},
}
"""Each gives the object, or a refusal; it may ask before it does."""

_REFUSING: Plugins = {
    (Pod.kind, CREATE): {config.LIMIT_RANGER: within_limits},
    (Pod.kind, RESIZE): {config.LIMIT_RANGER: within_limits},
    (PersistentVolumeClaim.kind, CREATE): {config.LIMIT_RANGER: within_limits},
    (PersistentVolumeClaim.kind, UPDATE): {
        config.LIMIT_RANGER: within_limits,
        config.CLAIM_RESIZE: may_grow,
    },
    (PriorityClass.kind, CREATE): {config.PRIORITY: one_default},
    (PriorityClass.kind, UPDATE): {config.PRIORITY: one_default},
}
"""Each gives None, or a refusal."""


def admitted(about: About, terms: Terms) -> Part:
    """The new object as it is let in, or why it is not."""
    obj = about.obj
    ending = (yield from ending_definition(terms.row)) if terms.in_full else None
    if ending is not None:
        return about.refused("create not allowed while custom resource definition is terminating")
    if config.LIFECYCLE in terms.admission.plugins:
        why = yield from namespace_refuses(obj.kind, obj.metadata.namespace, about.name)
        if why is not None:
            return why
    let_in = yield from _changed(about, terms)
    if let_in is obj or not isinstance(let_in, Pod):
        return let_in
    rest = let_in.status.rest.set("qosClass", qos_class(let_in.spec))
    return evolve(let_in, status=evolve(let_in.status, rest=rest))


def _changed(about: About, terms: Terms) -> Part:
    """What plugins and webhooks make of the object, in two rounds if a webhook changes it."""
    let_in = yield from _built_in(about, terms)
    if isinstance(let_in, Response) or config.MUTATING not in terms.admission.plugins:
        return let_in
    changed = yield from changed_by_hooks(evolve(about, obj=let_in), terms)
    if isinstance(changed, Response):
        return changed
    if changed.obj == let_in:
        return let_in
    again = yield from _built_in(evolve(about, obj=changed.obj), terms)
    if isinstance(again, Response):
        return again
    last = yield from changed_by_hooks(about, terms, changed.then(again))
    return last if isinstance(last, Response) else last.obj


def _built_in(about: About, terms: Terms) -> Part:
    """What the plugins that are part of the server make of the object."""
    for name, plugin in _CHANGING.get((about.subject.kind, about.occasion), {}).items():
        if name in terms.admission.plugins:
            found = plugin(about)
            if isinstance(found, Generator):
                found = yield from found
            if isinstance(found, Response):
                return found
            about = evolve(about, obj=found)
    return about.obj


def refused(about: About, terms: Terms) -> Part:
    """Why the object, which is valid, is not let in; None when it is, and charged."""
    plugins = terms.admission.plugins
    why = too_large(about.obj, about.old) if terms.api_version and not terms.dry_run else None
    for name, plugin in _REFUSING.get((about.subject.kind, about.occasion), {}).items():
        if why is None and name in plugins:
            why = yield from plugin(about)
    if why is None and config.VALIDATING in plugins:
        why = yield from refused_by_hooks(about, terms)
    if why is None and config.QUOTA in plugins:
        why = yield from within_quota(about, terms.dry_run)
    return why


def weighed(
    found: KeyValue,
    wanted: Any,
    decide: Callable[[Any], Prepared | Response | Part],
    terms: Terms,
    subresource: str = "",
) -> Part:
    """What is decided of a change of what was found to what is wanted, once that is let in.

    ``decide``: the transaction that makes it so, or why it cannot be.
    """
    about = About(UPDATE, wanted, found.value, subresource, terms.row)
    let_in = yield from _changed(about, terms)
    if isinstance(let_in, Response):
        return let_in
    said = decide(let_in)
    decided = said if isinstance(said, Prepared | Response) else (yield from said)
    if isinstance(decided, Response) and not decided.ok:
        return decided
    return (yield from refused(evolve(about, obj=decided.obj), terms)) or decided


def weighed_deletion(found: KeyValue, decided: Prepared | Response, terms: Terms) -> Part:
    """What is decided of a deletion, once webhooks have let it through."""
    is_stopping = found.value.metadata.deletion_grace_period_seconds
    if isinstance(decided, Response) and (is_stopping or not decided.ok):
        return decided
    about = About(DELETE, None, found.value, "", terms.row)
    return (yield from _changed(about, terms)) or (yield from refused(about, terms)) or decided
