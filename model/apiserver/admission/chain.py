"""Admission: everybody who has a say is asked, in order, before something is written.

Models ``pkg/kubeapiserver/options/plugins.go`` and ``apiserver/pkg/admission`` (chain.go,
reinvocation.go). Rules of this file: first those that may change the object, then validation, which
is not done here, then those that may only refuse; quotas last, for they are charged. Typed requests
and those over HTTP come through the same two functions.
"""

from __future__ import annotations

from collections.abc import Callable, Mapping
from typing import Any

from wavetank.model.api.ingress import Ingress
from wavetank.model.api.node import Node
from wavetank.model.api.pod import Pod
from wavetank.model.api.quota import PriorityClass
from wavetank.model.api.storage import PersistentVolume, PersistentVolumeClaim
from wavetank.model.apiserver.admission import config
from wavetank.model.apiserver.admission.about import CREATE, DELETE, UPDATE, About
from wavetank.model.apiserver.admission.accounts import with_account
from wavetank.model.apiserver.admission.default_classes import (
    with_ingress_class,
    with_storage_class,
)
from wavetank.model.apiserver.admission.growing_claims import may_grow
from wavetank.model.apiserver.admission.hooks import (
    Asking,
    changed_by_hooks,
    refused_by_hooks,
)
from wavetank.model.apiserver.admission.lifecycle import namespace_lifecycle
from wavetank.model.apiserver.admission.limits import with_default_limits, within_limits
from wavetank.model.apiserver.admission.new_nodes import with_taint
from wavetank.model.apiserver.admission.priority import one_default, with_priority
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


def admitted(about: About, terms: Terms) -> Part:
    """The object as it is let in, or why it is not."""
    let_in = yield from _built_in(about, terms)
    if isinstance(let_in, Response) or config.MUTATING not in terms.admission.plugins:
        return let_in
    asking = Asking(terms.admission, terms.dry_run)
    first = evolve(about, obj=let_in)
    changed = yield from changed_by_hooks(first, asking)
    if isinstance(changed, Response):
        return changed
    if changed.obj == let_in:
        return let_in
    again = yield from _built_in(evolve(about, obj=changed.obj), terms)
    if isinstance(again, Response):
        return again
    last = yield from changed_by_hooks(about, asking, changed.then(again))
    return last if isinstance(last, Response) else last.obj


def _built_in(about: About, terms: Terms) -> Part:
    """What the plugins that are part of the server make of the object."""
    plugins = terms.admission.plugins
    if config.LIFECYCLE in plugins:
        found = yield from namespace_lifecycle(about)
        if isinstance(found, Response):
            return found
    if len(plugins) <= 1 or about.subresource:
        return about.obj
    if not isinstance(about.obj, Pod):
        for name, plugin in _OF_NEW.get(about.obj.kind, ()) if about.operation == CREATE else ():
            if name in plugins:
                about = evolve(about, obj=(yield from plugin(about)))
        return about.obj
    for name, plugin in _OF_PODS:
        if name in plugins:
            found = yield from plugin(about)
            if isinstance(found, Response):
                return found
            about = evolve(about, obj=found)
    if config.TOLERATIONS in plugins:
        about = evolve(about, obj=with_tolerations(about.obj))
    if config.RUNTIME in plugins:
        return (yield from with_runtime(about))
    return about.obj


_OF_PODS: tuple[tuple[str, Callable[[About], Part]], ...] = (
    (config.LIMIT_RANGER, with_default_limits),
    (config.SERVICE_ACCOUNT, with_account),
    (config.PRIORITY, with_priority),
)


_OF_NEW: Mapping[str, tuple[tuple[str, Callable[[About], Part]], ...]] = {
    Node.kind: ((config.NODE_TAINT, with_taint),),
    PersistentVolume.kind: ((config.STORAGE_IN_USE, with_protection),),
    PersistentVolumeClaim.kind: (
        (config.STORAGE_CLASS, with_storage_class),
        (config.STORAGE_IN_USE, with_protection),
    ),
    Ingress.kind: ((config.INGRESS_CLASS, with_ingress_class),),
}
"""What is done to other objects when they are created; none of it refuses them."""


def refused(about: About, terms: Terms) -> Part:
    """Why the object, which is valid, is not let in; None when it is, and charged."""
    admission = terms.admission
    if len(admission.plugins) <= 1:
        return None
    found: Response | None = None
    if terms.api_version and not terms.dry_run and (found := too_large(about.obj, about.old)):
        return found
    if about.operation != DELETE and (about.sizes or not about.subresource):
        if config.LIMIT_RANGER in admission.plugins:
            found = yield from within_limits(about)
        if config.PRIORITY in admission.plugins and isinstance(about.obj, PriorityClass):
            found = yield from one_default(about)
        is_claim = about.operation == UPDATE and isinstance(about.obj, PersistentVolumeClaim)
        if found is None and is_claim and config.CLAIM_RESIZE in admission.plugins:
            found = yield from may_grow(about)
    if found is None and config.VALIDATING in admission.plugins:
        found = yield from refused_by_hooks(about, Asking(admission, terms.dry_run))
    if found is None and config.QUOTA in admission.plugins and about.operation != DELETE:
        found = yield from within_quota(about, terms.dry_run)
    return found


def weighed(
    found: KeyValue,
    wanted: Any,
    decide: Callable[[Any], Prepared | Response],
    terms: Terms,
    subresource: str = "",
) -> Part:
    """What is decided of a change of what was found to what is wanted, once that is let in.

    ``decide``: the transaction that makes it so, or why it cannot be.
    """
    about = About(UPDATE, wanted, found.value, subresource, terms.row)
    let_in = yield from admitted(about, terms)
    if isinstance(let_in, Response):
        return let_in
    decided = decide(let_in)
    if isinstance(decided, Prepared):
        why = yield from refused(evolve(about, obj=decided.obj), terms)
        if why is not None:
            return why
    return decided


def weighed_deletion(found: KeyValue, decided: Prepared | Response, terms: Terms) -> Part:
    """What is decided of a deletion, once webhooks have let it through."""
    if isinstance(decided, Response) or len(terms.admission.plugins) <= 1:
        return decided
    about = About(DELETE, None, found.value, "", terms.row)
    asking = Asking(terms.admission, terms.dry_run)
    if config.MUTATING in terms.admission.plugins:
        let_in = yield from changed_by_hooks(about, asking)
        if isinstance(let_in, Response):
            return let_in
    why = yield from refused(about, terms)
    return decided if why is None else why
