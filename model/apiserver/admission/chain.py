"""Admission chain: runs the admission plugins and webhooks in order before a write.

Models ``pkg/kubeapiserver/options/plugins.go`` and ``apiserver/pkg/admission`` (chain.go,
reinvocation.go). Mutating admission runs first, then object validation (done elsewhere), then
validating admission. ResourceQuota runs last because it charges the quota. Typed requests and HTTP
requests go through the same two functions.
"""

from __future__ import annotations

from collections.abc import Callable, Generator, Mapping
from typing import Any

from wavetank.model.api.custom_resources import CustomResourceDefinition
from wavetank.model.api.defaults import qos_class
from wavetank.model.api.ingress import Ingress
from wavetank.model.api.meta import ObjectMeta, names_in_key
from wavetank.model.api.node import Node
from wavetank.model.api.pod import Pod
from wavetank.model.api.quota import PriorityClass
from wavetank.model.api.rbac import GROUP as RBAC_GROUP
from wavetank.model.api.storage import PersistentVolume, PersistentVolumeClaim
from wavetank.model.apiserver.admission import config, pod_security
from wavetank.model.apiserver.admission.attributes import CREATE, DELETE, RESIZE, UPDATE, About
from wavetank.model.apiserver.admission.default_classes import (
    with_ingress_class,
    with_storage_class,
)
from wavetank.model.apiserver.admission.lifecycle import ending_definition, namespace_refuses
from wavetank.model.apiserver.admission.limit_ranger import with_default_limits, within_limits
from wavetank.model.apiserver.admission.node_taint import with_taint
from wavetank.model.apiserver.admission.pod_volumes import (
    with_account_and_token,
    with_ephemeral_claims,
)
from wavetank.model.apiserver.admission.priority import (
    one_default,
    with_priority,
    with_same_priority,
)
from wavetank.model.apiserver.admission.pvc_resize import may_grow
from wavetank.model.apiserver.admission.quota import within_quota
from wavetank.model.apiserver.admission.runtime_class import with_runtime
from wavetank.model.apiserver.admission.service_account import with_account
from wavetank.model.apiserver.admission.storage_in_use import with_protection
from wavetank.model.apiserver.admission.tolerations import with_tolerations
from wavetank.model.apiserver.admission.webhook_dispatch import changed_by_hooks, refused_by_hooks
from wavetank.model.apiserver.admission.workload_size import too_large
from wavetank.model.apiserver.effects import Part, SomeFromCache
from wavetank.model.apiserver.errors import invalid
from wavetank.model.apiserver.handler_options import Terms
from wavetank.model.apiserver.requests import Response
from wavetank.model.apiserver.transaction import Prepared
from wavetank.model.etcd.requests import KeyValue
from wavetank.model.evolve import evolve

Plugins = Mapping[tuple[str, str], Mapping[str, Callable[[About], Any]]]
"""Admission plugins by kind and :attr:`About.occasion`, then by name, in call order."""

_CHANGING: Plugins = {
    (Pod.kind, CREATE): {
        config.LIMIT_RANGER: with_default_limits,
        config.SERVICE_ACCOUNT: with_account,
        config.ACCOUNT_TOKEN: with_account_and_token,
        config.EPHEMERAL_CLAIMS: lambda about: with_ephemeral_claims(about.obj),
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
"""Mutating plugins. Each returns the object or a rejection, and may be a generator that reads."""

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
"""Validating plugins. Each returns None or a rejection."""


def admitted(about: About, terms: Terms) -> Part:
    """Run mutating admission on a new object; return the mutated object or a rejection."""
    obj = about.obj
    terminating_crd = (yield from ending_definition(terms.row)) if terms.in_full else None
    if terminating_crd is not None:
        return about.refused("create not allowed while custom resource definition is terminating")
    if config.LIFECYCLE in terms.admission.plugins:
        rejection = yield from namespace_refuses(obj.kind, obj.metadata.namespace, about.name)
        if rejection is not None:
            return rejection
    mutated = yield from _changed(about, terms)
    if mutated is obj or not isinstance(mutated, Pod):
        return mutated
    rest = mutated.status.rest.set("qosClass", qos_class(mutated.spec))
    return evolve(mutated, status=evolve(mutated.status, rest=rest))


def _changed(about: About, terms: Terms) -> Part:
    """Run the mutating plugins and webhooks, with a second pass if a webhook changes the object."""
    mutated = yield from _built_in(about, terms)
    if isinstance(mutated, Response) or config.MUTATING not in terms.admission.plugins:
        return mutated
    changed = yield from changed_by_hooks(evolve(about, obj=mutated), terms)
    if isinstance(changed, Response):
        return changed
    if changed.obj == mutated:
        return mutated
    remutated = yield from _built_in(evolve(about, obj=changed.obj), terms)
    if isinstance(remutated, Response):
        return remutated
    last = yield from changed_by_hooks(about, terms, changed.then(remutated))
    return last if isinstance(last, Response) else last.obj


def _built_in(about: About, terms: Terms) -> Part:
    """Run the built-in mutating plugins; return the mutated object or a rejection."""
    for name, plugin in _CHANGING.get((about.subject.kind, about.occasion), {}).items():
        if name in terms.admission.plugins:
            result = plugin(about)
            if isinstance(result, Generator):
                result = yield from result
            if isinstance(result, Response):
                return result
            about = evolve(about, obj=result)
    return about.obj


def refused(about: About, terms: Terms) -> Part:
    """Run validating admission on a valid object and charge quota; return a rejection or None."""
    plugins = terms.admission.plugins
    rejection = too_large(about.obj, about.old) if terms.api_version and not terms.dry_run else None
    if rejection is None and terms.user is not None and about.obj and about.row.group == RBAC_GROUP:
        # Imported on demand: only external clients have a user.
        from wavetank.model.apiserver.escalation import escalation_refused

        rejection = yield from escalation_refused(about, terms.user)
    if rejection is None and pod_security.is_enabled(terms):
        rejection = yield from pod_security.within_standard(about, terms)
    for name, plugin in _REFUSING.get((about.subject.kind, about.occasion), {}).items():
        if rejection is None and name in plugins:
            rejection = yield from plugin(about)
    is_definition = isinstance(about.obj, CustomResourceDefinition)
    if rejection is None and is_definition and config.RULE_COMPILATION in plugins:
        rejection = _uncompiled_rules(about)
    if rejection is None and (yield from _has_policies(terms)):
        from wavetank.model.apiserver.admission.validating_policy import refused_by_policies

        rejection = yield from refused_by_policies(about, terms)
    if rejection is None and config.VALIDATING in plugins:
        rejection = yield from refused_by_hooks(about, terms)
    if rejection is None and config.QUOTA in plugins:
        rejection = yield from within_quota(about, terms.dry_run)
    return rejection


def _uncompiled_rules(about: About) -> Response | None:
    """Return the rejection of a definition whose new CEL rules do not compile, or None."""
    from wavetank.model.api.structural.cel_compilation import rule_errors

    if about.old is not None and about.old.spec.versions == about.obj.spec.versions:
        return None
    causes = tuple(rule_errors(about.obj))
    return invalid(about.obj.kind, about.name, causes) if causes else None


def _has_policies(terms: Terms) -> Part:
    """Return whether the server enforces admission policies and one is bound."""
    return config.POLICY in terms.admission.plugins and bool(
        (yield SomeFromCache(config.POLICY_BINDING_KIND))
    )


def admission_warnings(about: About, terms: Terms) -> Part:
    """Return the warnings of Pod Security and of admission policies for an admitted write."""
    warnings = yield from pod_security.security_warnings(about, terms)
    if not (yield from _has_policies(terms)):
        return warnings
    from wavetank.model.apiserver.admission.validating_policy import policy_warnings

    return (*warnings, *(yield from policy_warnings(evolve(about, defined=terms.row), terms)))


def weighed(
    found: KeyValue,
    wanted: Any,
    decide: Callable[[Any], Prepared | Response | Part],
    terms: Terms,
    subresource: str = "",
) -> Part:
    """Run admission around an update from ``found`` to ``wanted``; return the update's decision.

    ``decide`` takes the mutated object and returns the transaction that writes it, or a response.
    """
    about = About(UPDATE, wanted, found.value, subresource, terms.row)
    mutated = yield from _changed(about, terms)
    if isinstance(mutated, Response):
        return mutated
    result = decide(mutated)
    decided = result if isinstance(result, Prepared | Response) else (yield from result)
    if isinstance(decided, Response) and not decided.ok:
        return decided
    return (yield from refused(evolve(about, obj=decided.obj), terms)) or decided


def weighed_deletion(found: KeyValue, decided: Prepared | Response, terms: Terms) -> Part:
    """Run admission webhooks on a deletion; return their rejection, or else ``decided``."""
    is_stopping = found.value.metadata.deletion_grace_period_seconds
    if isinstance(decided, Response) and (is_stopping or not decided.ok):
        return decided
    about = About(DELETE, None, found.value, "", terms.row)
    return (yield from _changed(about, terms)) or (yield from refused(about, terms)) or decided


def weighed_post(key: str, subresource: str, terms: Terms) -> Part:
    """Run admission webhooks on a pod's ``binding`` or ``eviction``; return a rejection or None.

    The object under review has only the pod's name, so an ``objectSelector`` sees no labels.
    """
    namespace, name = names_in_key(key)
    about = About(CREATE, Pod(ObjectMeta(name, namespace)), subresource=subresource)
    if config.MUTATING in terms.admission.plugins:
        changed = yield from changed_by_hooks(about, terms)
        if isinstance(changed, Response):
            return changed
    if config.VALIDATING in terms.admission.plugins:
        return (yield from refused_by_hooks(about, terms))
    return None
