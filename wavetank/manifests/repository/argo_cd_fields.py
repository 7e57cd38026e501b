"""The fields of Argo CD's Application and ApplicationSet, from the CRDs of version 3.6.

A schema is a type, a mapping of field names to schemas, or a list with the schema of its items.
The generators that ask a Git hosting service or a plugin are not described.
"""

from __future__ import annotations

from collections.abc import Iterator
from difflib import get_close_matches
from typing import Any

from attrs import evolve

from wavetank.core.errors import did_you_mean, short_repr
from wavetank.manifests.documents import Document
from wavetank.manifests.located_yaml import LocatedValue, ReaderWarning
from wavetank.manifests.repository.deployer_metadata import find_metadata_problems
from wavetank.manifests.repository.renderer import NotRendered
from wavetank.manifests.repository.workspace import ReleaseDraft

UNKNOWN_FIELD_ID = "argocd-unknown-field"

API_VERSION = "argoproj.io/v1alpha1"
_KINDS = {each.lower(): each for each in ("Application", "ApplicationSet")}

TYPE_NAMES = {
    str: "a string",
    bool: "true or false",
    int: "an integer",
    float: "a number",
    list: "a list",
    dict: "a mapping",
}


def _fields(
    strings: str = "", booleans: str = "", lists: str = "", **others: Any
) -> dict[str, Any]:
    """Return the schema of a mapping. The first arguments hold names, separated by spaces."""
    groups = (strings, str), (booleans, bool), (lists, [str])
    return {name: schema for names, schema in groups for name in names.split()} | others


_NAME_AND_VALUE = _fields("name value")
_JSONNET_VARIABLES = [_fields("name value", "code")]
_SOURCE = _fields(
    "chart name path ref repoURL tagPrefix targetRevision",
    directory=_fields(
        "exclude include",
        "disableExtensionFilter recurse",
        jsonnet=_fields(lists="libs", extVars=_JSONNET_VARIABLES, tlas=_JSONNET_VARIABLES),
    ),
    helm=_fields(
        "kubeVersion namespace releaseName values version",
        "ignoreMissingValueFiles passCredentials skipCrds skipSchemaValidation skipTests",
        "apiVersions valueFiles",
        fileParameters=[_fields("name path")],
        parameters=[_fields("name value", "forceString")],
        valuesObject=dict,
    ),
    kustomize=_fields(
        "kubeVersion namePrefix nameSuffix namespace version",
        "commonAnnotationsEnvsubst forceCommonAnnotations forceCommonLabels "
        "ignoreMissingComponents labelIncludeTemplates labelWithoutSelector",
        "apiVersions components images",
        commonAnnotations=dict,
        commonLabels=dict,
        patches=[
            _fields(
                "patch path",
                options=dict,
                target=_fields(
                    "annotationSelector group kind labelSelector name namespace version"
                ),
            )
        ],
        replicas=[_fields("name", count=object)],
    ),
    plugin=_fields(
        "name", env=[_NAME_AND_VALUE], parameters=[_fields("name string", lists="array", map=dict)]
    ),
)
APPLICATION_SPEC = _fields(
    "project",
    destination=_fields("name namespace server"),
    ignoreDifferences=[
        _fields(
            "group kind name namespace",
            lists="jqPathExpressions jsonPointers managedFieldsManagers",
        )
    ],
    info=[_NAME_AND_VALUE],
    revisionHistoryLimit=int,
    source=_SOURCE,
    sources=[_SOURCE],
    sourceHydrator=_fields(
        drySource=_SOURCE,
        hydrateTo=_fields("targetBranch"),
        syncSource=_fields("path repoURL targetBranch"),
    ),
    syncPolicy=_fields(
        lists="syncOptions",
        automated=_fields(booleans="allowEmpty enabled prune selfHeal"),
        managedNamespaceMetadata=_fields(annotations=dict, labels=dict),
        retry=_fields(
            booleans="refresh", limit=int, backoff=_fields("duration maxDuration", factor=int)
        ),
    ),
)

_TEMPLATE = _fields(
    metadata=_fields("name namespace", lists="finalizers", annotations=dict, labels=dict),
    spec=APPLICATION_SPEC,
)
_EXPRESSIONS = [_fields("key operator", lists="values")]
_SELECTOR = _fields(matchExpressions=_EXPRESSIONS, matchLabels=dict)
_GIT_PATHS = [_fields("path", "exclude")]
_GENERATOR = _fields(
    clusters=_fields(booleans="flatList", selector=_SELECTOR, template=_TEMPLATE, values=dict),
    git=_fields(
        "pathParamPrefix repoURL revision",
        directories=_GIT_PATHS,
        files=_GIT_PATHS,
        requeueAfterSeconds=int,
        template=_TEMPLATE,
        values=dict,
    ),
    list=_fields("elementsYaml", elements=[dict], template=_TEMPLATE),
    selector=_SELECTOR,
) | dict.fromkeys(("clusterDecisionResource", "plugin", "pullRequest", "scmProvider"), dict)
_GENERATOR["matrix"] = _fields(generators=[_GENERATOR], template=_TEMPLATE)
_GENERATOR["merge"] = _fields(lists="mergeKeys", generators=[_GENERATOR], template=_TEMPLATE)

GENERATOR_TYPES = tuple(name for name in _GENERATOR if name != "selector")

APPLICATION_SET_SPEC = _fields(
    "templatePatch",
    "applyNestedSelectors goTemplate",
    "goTemplateOptions",
    generators=[_GENERATOR],
    ignoreApplicationDifferences=[_fields("name", lists="jqPathExpressions jsonPointers")],
    preservedFields=_fields(lists="annotations labels"),
    strategy=_fields(
        "deletionOrder type",
        rollingSync=_fields(steps=[_fields(matchExpressions=_EXPRESSIONS, maxUpdate=object)]),
    ),
    syncPolicy=_fields("applicationsSync", "preserveResourcesOnDeletion"),
    template=_TEMPLATE,
)


def find_intended_kind(document: Document) -> str:
    """Return Application or ApplicationSet if the object's kind is a misspelling of it, or ""."""
    kind, _, group = document.kind.partition(".")
    if group != API_VERSION.partition("/")[0] or kind.removesuffix("List") in _KINDS.values():
        return ""
    return "".join(_KINDS[e] for e in get_close_matches(kind[:100].lower(), _KINDS, 1, 0.85))


def check_header(draft: ReleaseDraft, owner: Document) -> None:
    """Record a version or metadata that the API server rejects."""
    if owner.get("apiVersion") != API_VERSION:
        reason = f"Argo CD has no apiVersion {short_repr(owner.get('apiVersion'))}"
        draft.skip(NotRendered(reason, f"write {API_VERSION}"))
    for path, problem, fix in find_metadata_problems(owner):
        draft.skip(NotRendered(f"{path}: {problem}", fix))


def check_fields(
    draft: ReleaseDraft, owner: Document, spec: dict[str, Any], prefix: str = ""
) -> None:
    """Warn of each unknown field, and record each value that the API server rejects for its type.

    An unknown field is only a warning, because a later version of Argo CD may know it.
    """
    head = dict.fromkeys(("apiVersion", "kind", "metadata", "operation", "status"), object)
    for path, node, expected in _mismatches(owner.item, head | {"spec": spec}, prefix):
        if isinstance(expected, dict):
            name = path.rpartition(".")[2]
            close = did_you_mean(name, expected).removeprefix("; ")
            draft.warn(
                ReaderWarning(
                    UNKNOWN_FIELD_ID,
                    evolve(owner.place, line=node.line, path=path),
                    "Argo CD has no such field; kubectl apply rejects it, and other tools drop it",
                    close or f"remove it, or use one of: {', '.join(sorted(expected))}",
                )
            )
        else:
            is_scalar = not isinstance(node.value, dict | list)
            found = TYPE_NAMES.get(type(node.value), "") or short_repr(node.value)
            fix = "put the value in quotes" if expected is str and is_scalar else ""
            draft.skip(NotRendered(f"{path} must be {TYPE_NAMES[expected]}, not {found}", fix))


def find_missing_fields(document: Document) -> Iterator[str]:
    """Yield the paths of the fields without which an Application or ApplicationSet is refused."""
    is_set = document.kind == "ApplicationSet.argoproj.io"
    if not is_set and document.kind != "Application.argoproj.io":
        return
    path = "spec.template.spec" if is_set else "spec"
    spec = document.part(path)
    if spec.item.plain().get("project") is None:
        yield f"{path}.project"
    # A generator or a patch can complete the destination of a template.
    if not (is_set or spec.get("destination.server") or spec.get("destination.name")):
        yield "spec.destination.server"
    for number, entry in enumerate(document.each("spec.generators")):
        generators = {"": entry} | {
            f".{name}.generators[{position}]": child
            for name in ("matrix", "merge")
            for position, child in enumerate(entry.each(f"{name}.generators"))
        }
        for inner, each in generators.items():
            if (git := each.get("git", {})) and git.get("revision") is None:
                yield f"spec.generators[{number}]{inner}.git.revision"


def _mismatches(
    node: LocatedValue, schema: Any, path: str
) -> Iterator[tuple[str, LocatedValue, Any]]:
    """Yield each unknown field with its parent's schema, and each wrong value with its type."""
    expected: Any = schema if isinstance(schema, type) else type(schema)
    if node.value is None or expected is object:
        return
    if expected is not type(node.value):
        yield path, node, expected
    elif isinstance(schema, list):
        for number, each in enumerate(node.value):
            yield from _mismatches(each, schema[0], f"{path}[{number}]")
    elif isinstance(schema, dict):
        for name, each in node.value.items():
            inner = f"{path}.{name}".lstrip(".")
            if name in schema:
                yield from _mismatches(each, schema[name], inner)
            elif each.value is not None:
                yield inner, each, schema
