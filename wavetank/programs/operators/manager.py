"""Finds the operator's own workload, its "manager", among the objects of a cluster.

Everything is derived from the configuration, so a trace holds all that a later run needs.
"""

from __future__ import annotations

import re
from collections.abc import Iterator, Sequence
from typing import Any

from attrs import frozen

from wavetank.model.api.custom_resources import CustomResourceDefinition
from wavetank.model.api.object_codec import encode_object
from wavetank.model.api.rbac import User, service_account_user
from wavetank.model.apiserver.rbac import Policy, namespace_of_subject
from wavetank.model.cluster.config import KubeConfig
from wavetank.model.identity_cache import once

MANAGER_ANNOTATION = "wavetank.dev/operator"
"""On a workload: the name of the container that is the operator, or ``false`` if none is."""

WORKLOAD_KINDS = ("Deployment", "StatefulSet")
_USUAL_NAME = re.compile("operator|controller|manager")


@frozen(eq=False)
class Manager:
    """The operator's ``workload``, and its ``container`` in it, as JSON data."""

    workload: dict[str, Any]
    container: dict[str, Any]

    @property
    def namespace(self) -> str:
        """The namespace that the operator runs in."""
        return str(self.workload["metadata"]["namespace"])

    @property
    def title(self) -> str:
        """The kind, namespace and name of the workload."""
        return f"{self.workload['kind']} {self.namespace}/{self.workload['metadata']['name']}"

    @property
    def template(self) -> dict[str, Any]:
        """The pod template."""
        return dict(self.workload["spec"]["template"])

    @property
    def account(self) -> str:
        """The name of its ServiceAccount."""
        spec = self.template["spec"]
        return str(spec.get("serviceAccountName") or spec.get("serviceAccount") or "default")


@once
def manager_of(config: KubeConfig) -> Manager | None:
    """Return the manager in a cluster, or None."""
    return find_manager(config.objects)


def find_manager(objects: Sequence[Any]) -> Manager | None:
    """Return the workload that is most evidently the operator, or None.

    The evidence is, in this order: the annotation, a role for the custom resources, kubebuilder's
    label, and the name.
    """
    policy, groups = Policy(objects), _custom_groups(objects)
    ranked = []
    for workload in (encode_object(each) for each in objects if each.kind in WORKLOAD_KINDS):
        meta = workload["metadata"]
        chosen = meta.get("annotations", {}).get(MANAGER_ANNOTATION, "")
        manager = Manager(workload, _container_of(workload, chosen))
        user = service_account_user(manager.namespace, manager.account)
        granted = set(_granted_groups(objects, policy, user))
        is_named = bool(_USUAL_NAME.search(f"{meta['name']} {manager.container['name']}"))
        labels = manager.template.get("metadata", {}).get("labels", {})
        evidence = (
            bool(chosen),
            bool(granted & groups) or (is_named and bool(granted)),
            labels.get("control-plane") == "controller-manager",
        )
        if any(evidence) and chosen != "false":
            is_main = is_named and "webhook" not in meta["name"]
            ranked.append(((bool(chosen), bool(granted & groups), *evidence, is_main), manager))
    return max(ranked, key=lambda each: each[0])[1] if ranked else None


def _container_of(workload: dict[str, Any], chosen: str) -> dict[str, Any]:
    template = workload["spec"]["template"]
    annotations = template.get("metadata", {}).get("annotations", {})
    default = annotations.get("kubectl.kubernetes.io/default-container")

    def rank(container: dict[str, Any]) -> tuple[bool, ...]:
        name = container["name"]
        return name == chosen, name == default, bool(_USUAL_NAME.search(name)), "proxy" not in name

    return dict(max(template["spec"]["containers"], key=rank))


@once
def operator_user(config: KubeConfig) -> User | None:
    """Return the ServiceAccount that the operator acts as; None if the cluster has no role for it.

    Without a manager, it is the only account whose role names the custom resources.
    """
    objects, manager = config.objects, manager_of(config)
    policy = Policy(objects)
    if manager is not None:
        user = service_account_user(manager.namespace, manager.account)
        return user if any(True for _ in _granted_groups(objects, policy, user)) else None
    if any(each.metadata.annotations.get(MANAGER_ANNOTATION) == "false" for each in objects):
        return None
    groups = _custom_groups(objects)
    users = {user for user, _ in _subjects(objects)}
    users = {user for user in users if groups & set(_granted_groups(objects, policy, user))}
    return users.pop() if len(users) == 1 else None


def _custom_groups(objects: Sequence[Any]) -> set[str]:
    return {each.spec.group for each in objects if isinstance(each, CustomResourceDefinition)}


def _subjects(objects: Sequence[Any]) -> Iterator[tuple[User, Any]]:
    """Yield each ServiceAccount that a binding names, with the binding."""
    for binding in (each for each in objects if each.kind in ("RoleBinding", "ClusterRoleBinding")):
        for subject in binding.rest.get("subjects") or ():
            if subject.get("kind") == "ServiceAccount":
                namespace = namespace_of_subject(subject, binding)
                yield service_account_user(namespace, subject["name"]), binding


def _granted_groups(objects: Sequence[Any], policy: Policy, user: User) -> Iterator[str]:
    """Yield the API groups in the roles that the objects bind to a user, in any namespace."""
    for subject, binding in _subjects(objects):
        if subject == user and (role := policy.role_of(binding)) is not None:
            for rule in policy.rules_of(role):
                yield from rule.get("apiGroups") or ()
