"""What the server says of the kinds that it has: ``/api``, ``/apis`` and what is below them.

Models ``apiserver/pkg/endpoints/discovery``, one document a group and version, and aggregated.
Rules of this file: all comes from the rows of the kinds; a custom kind is there as soon as its
definition is. What is asked about oneself (may I do this? who am I?) is answered without the store:
everybody may do everything.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Mapping
from typing import Any

from attrs import frozen

from wavetank.model.api.custom import CustomResource, CustomResourceDefinition
from wavetank.model.api.kinds import defined_kinds
from wavetank.model.api.rows import ROWS, Kind

BINDINGS = "bindings"
"""Where older schedulers post which node a pod has; it is no kind of object."""

VERBS = ("create", "delete", "deletecollection", "get", "list", "patch", "update", "watch")
IN_ALL = (
    "pods",
    "replicationcontrollers",
    "services",
    "daemonsets",
    "deployments",
    "replicasets",
    "statefulsets",
    "jobs",
    "cronjobs",
    "horizontalpodautoscalers",
)
"""What ``kubectl get all`` shows."""

_SUBRESOURCES: Mapping[str, tuple[str, str, str, tuple[str, ...]]] = {
    "scale": ("autoscaling", "v1", "Scale", ("get", "patch", "update")),
    "binding": ("", "v1", "Binding", ("create",)),
    "eviction": ("policy", "v1", "Eviction", ("create",)),
    "finalize": ("", "v1", "Namespace", ("update",)),
}
"""Group, version and kind of what is written there, and the verbs; a status is its object's."""


@frozen
class Asked:
    """A question about oneself, which is no object: it is posted and answered.

    ``group``, ``version``, ``plural``, ``kind``; ``status``: what the answer adds.
    """

    group: str
    version: str
    plural: str
    kind: str
    status: Mapping[str, Any]

    @property
    def api_version(self) -> str:
        """``authorization.k8s.io/v1``."""
        return f"{self.group}/{self.version}"


_MAY = {"allowed": True, "reason": "everybody may do everything here"}
_ALL = {"verbs": ["*"], "apiGroups": ["*"], "resources": ["*"]}
_RULES = {
    "resourceRules": [_ALL],
    "nonResourceRules": [{"verbs": ["*"], "nonResourceURLs": ["*"]}],
    "incomplete": False,
}
_AUTHORIZATION, _AUTHENTICATION = "authorization.k8s.io", "authentication.k8s.io"
QUESTIONS = (
    Asked(_AUTHORIZATION, "v1", "selfsubjectaccessreviews", "SelfSubjectAccessReview", _MAY),
    Asked(_AUTHORIZATION, "v1", "subjectaccessreviews", "SubjectAccessReview", _MAY),
    Asked(_AUTHORIZATION, "v1", "selfsubjectrulesreviews", "SelfSubjectRulesReview", _RULES),
    Asked(
        _AUTHENTICATION,
        "v1",
        "selfsubjectreviews",
        "SelfSubjectReview",
        {"userInfo": {"username": "wavetank", "groups": ["system:masters"]}},
    ),
)


def rows_with(definitions: Iterable[CustomResourceDefinition]) -> tuple[Kind, ...]:
    """The built-in kinds and those that are defined there, each in every version that is served."""
    custom = (row for each in definitions for _, row in defined_kinds(each))
    others = (row.in_version(version) for row in ROWS for version in row.served)
    return (*ROWS, *others, *custom)


def _resource(group: str, version: str, kind: str) -> dict[str, str]:
    return {"group": group, "version": version, "kind": kind}


def _verbs(row: Kind) -> list[str]:
    """What can be done with its objects; namespaces are deleted one by one."""
    return [verb for verb in VERBS if row.kind != "Namespace" or verb != "deletecollection"]


def _categories(row: Kind) -> dict[str, list[str]]:
    return {"categories": ["all"]} if row.plural in IN_ALL and row.cls is not CustomResource else {}


def _short(row: Kind) -> dict[str, list[str]]:
    return {"shortNames": list(row.short_names)} if row.short_names else {}


def _below(row: Kind) -> Iterator[tuple[str, str, str, str, tuple[str, ...]]]:
    """Name, group, version, kind and verbs of each subresource."""
    for name in row.subresources:
        own = (row.group, row.version, row.kind, ("get", "patch", "update"))
        yield (name, *_SUBRESOURCES.get(name, own))


def resources(rows: Iterable[Kind], api_version: str) -> dict[str, Any] | None:
    """The document of one group and version (``/apis/apps/v1``), None when nothing is there."""
    found: list[dict[str, Any]] = []
    for row in rows:
        if row.api_version != api_version:
            continue
        scope = {"namespaced": row.namespaced}
        found.append(
            {"name": row.plural, "singularName": row.singular, **scope, "kind": row.kind}
            | {"verbs": _verbs(row), **_short(row), **_categories(row)}
        )
        for name, group, version, kind, verbs in _below(row):
            said = {"name": f"{row.plural}/{name}", "singularName": "", **scope, "kind": kind}
            if (group, version) != (row.group, row.version):
                said |= {"group": group, "version": version}
            found.append(said | {"verbs": list(verbs)})
    for asked in QUESTIONS:
        if asked.api_version == api_version:
            said = {"name": asked.plural, "singularName": asked.kind.lower(), "namespaced": False}
            found.append(said | {"kind": asked.kind, "verbs": ["create"]})
    if api_version == "v1":
        found.append(
            {"name": BINDINGS, "singularName": "binding", "namespaced": True, "kind": "Binding"}
            | {"verbs": ["create"]}
        )
    if not found:
        return None
    head = {"kind": "APIResourceList", "apiVersion": "v1", "groupVersion": api_version}
    return head | {"resources": found}


def _groups(rows: Iterable[Kind]) -> dict[str, list[str]]:
    """The versions of each group but the core one, in order of the rows."""
    found: dict[str, list[str]] = {}
    served = [(row.group, row.version) for row in rows]
    for group, version in (*served, *((asked.group, asked.version) for asked in QUESTIONS)):
        if group and version not in found.setdefault(group, []):
            found[group].append(version)
    return found


def _group(name: str, versions: list[str]) -> dict[str, Any]:
    said = [{"groupVersion": f"{name}/{each}", "version": each} for each in versions]
    return {"name": name, "versions": said, "preferredVersion": said[0]}


def core_versions() -> dict[str, Any]:
    """``/api``."""
    return {"kind": "APIVersions", "versions": ["v1"], "serverAddressByClientCIDRs": []}


def groups(rows: Iterable[Kind]) -> dict[str, Any]:
    """``/apis``."""
    found = [_group(name, versions) for name, versions in _groups(rows).items()]
    return {"kind": "APIGroupList", "apiVersion": "v1", "groups": found}


def group(rows: Iterable[Kind], name: str) -> dict[str, Any] | None:
    """``/apis/apps``, None when there is no such group."""
    versions = _groups(rows).get(name)
    if versions is None:
        return None
    return {"kind": "APIGroup", "apiVersion": "v1", **_group(name, versions)}


def aggregated(rows: tuple[Kind, ...], version: str, *, core: bool) -> dict[str, Any]:
    """All groups in one document; ``core``: the core group alone, else all but that."""
    named = {"": ["v1"]} if core else _groups(rows)
    items = [
        {
            "metadata": {"name": name} if name else {},
            "versions": [
                {"version": each, "resources": _described(rows, name, each), "freshness": "Current"}
                for each in versions
            ],
        }
        for name, versions in named.items()
    ]
    head = {"kind": "APIGroupDiscoveryList", "apiVersion": f"apidiscovery.k8s.io/{version}"}
    return head | {"metadata": {}, "items": items}


def _described(rows: Iterable[Kind], group: str, version: str) -> list[dict[str, Any]]:
    found = []
    for row in rows:
        if (row.group, row.version) != (group, version):
            continue
        below = [
            {"subresource": name, "responseKind": _resource(of, since, kind), "verbs": list(verbs)}
            for name, of, since, kind, verbs in _below(row)
        ]
        found.append(
            {
                "resource": row.plural,
                "responseKind": _resource(group, version, row.kind),
                "scope": "Namespaced" if row.namespaced else "Cluster",
                "singularResource": row.singular,
                "verbs": _verbs(row),
                **_short(row),
                **_categories(row),
                **({"subresources": below} if below else {}),
            }
        )
    if (group, version) == ("", "v1"):
        found.append(
            {
                "resource": BINDINGS,
                "responseKind": _resource(group, version, "Binding"),
                "scope": "Namespaced",
                "singularResource": "binding",
                "verbs": ["create"],
            }
        )
    for asked in QUESTIONS:
        if (asked.group, asked.version) == (group, version):
            found.append(
                {
                    "resource": asked.plural,
                    "responseKind": _resource(group, version, asked.kind),
                    "scope": "Cluster",
                    "singularResource": asked.kind.lower(),
                    "verbs": ["create"],
                }
            )
    return found
