"""Reads manifests from files, directories and standard input into API objects.

The schema, decoding, defaulting and validation are the API server's, in ``model/api``. This module
only adds source locations.
"""

from __future__ import annotations

import re
from collections.abc import Callable, Iterator, Sequence
from contextlib import contextmanager, suppress
from enum import Enum, auto
from pathlib import Path
from typing import Any

from attrs import evolve, field

from wavetank.manifests.approximations import (
    as_replica_set,
    generated_secret_names,
    keda_min_replicas,
)
from wavetank.manifests.documents import Document, split_documents, string_of
from wavetank.manifests.files import read_texts, render_hint
from wavetank.manifests.gated_fields import assumed_fields, disabled_fields, gates_turned_off
from wavetank.manifests.kind_lookup import qualified_kind, resolve_kind
from wavetank.manifests.located_yaml import (
    Defect,
    Located,
    LocatedError,
    ReaderWarning,
    SourceLocation,
    parse_documents,
)
from wavetank.manifests.resource import Problem, Resource, StandIn
from wavetank.manifests.unmodelled_kinds import may_create_pods
from wavetank.manifests.unread import Obstacle, Unread
from wavetank.model.api.causes import (
    INVALID,
    REQUIRED,
    UNKNOWN,
    Cause,
    EvaluationCause,
    GatedCause,
    UnknownFieldCause,
)
from wavetank.model.api.codec import Undecodable, unread
from wavetank.model.api.conversion import to_kept
from wavetank.model.api.custom import CustomResource, CustomResourceDefinition
from wavetank.model.api.devices import DEVICE_KINDS
from wavetank.model.api.kinds import causes_of, defined_kinds, kind_named
from wavetank.model.api.meta import KubeObject, key_of
from wavetank.model.api.objects import Defined, as_stored, decode_object
from wavetank.model.api.policy import PodDisruptionBudget
from wavetank.model.api.quota import LimitRange, ResourceQuota
from wavetank.model.api.rows import KINDS, Kind
from wavetank.model.api.schema import openapi
from wavetank.model.api.structural.patterns import unchecked_values
from wavetank.model.api.structural.reading import read
from wavetank.model.apiserver.admission.config import Admission
from wavetank.model.apiserver.custom import as_defined, custom_causes
from wavetank.model.apiserver.reading import as_decoded, with_distinct_owners
from wavetank.model.apiserver.strictness import causes_of_manifest
from wavetank.model.apiserver.terms import Terms
from wavetank.model.values import frozen
from wavetank.support.bundled_files import resolve_bundled
from wavetank.support.cel import cel_rules
from wavetank.support.errors import BadInput
from wavetank.support.input_files import MAX_DUMP_BYTES, MAX_FILE_BYTES
from wavetank.support.input_warnings import report_warning
from wavetank.support.namespaces import current_namespace

ErrorFilter = Callable[[Cause], bool]
"""A predicate that returns True for a validation error that should be tolerated."""

_FULLY_READ_CLASSES = (
    *(KINDS[kind].cls for kind in (*DEVICE_KINDS, "NetworkPolicy")),
    CustomResourceDefinition,
    LimitRange,
    PodDisruptionBudget,
    ResourceQuota,
)
"""Classes whose untyped fields the API server reads, so they are not reported as ignored."""

_USED_UNTYPED_FIELDS = re.compile(
    r"\b(volumes|hostNetwork|dns(Policy|Config)|hostAliases|serviceAccount(Name)?|(priority|runtime)ClassName)$"
    r"|\b((mis)?matchLabelKeys|preemptionPolicy|resourceClaims|resources\.claims)$"
    r"|^spec\.((ex|in)ternalTrafficPolicy|sessionAffinity(Config)?|trafficDistribution)$"
    r"|\b(containers|initContainers)\."
    r"(env|envFrom|lifecycle|startupProbe|volumeMounts"
    r"|(liveness|readiness)Probe\.(exec|grpc|httpGet|tcpSocket|timeoutSeconds"
    r"|terminationGracePeriodSeconds))$"
)
"""Untyped fields that the kubelet, kube-proxy, the scheduler or admission reads."""

_REPEATABLE_KINDS = (
    *("Namespace", "ServiceAccount", "ConfigMap", "Secret"),
    *("Role", "RoleBinding", "ClusterRole", "ClusterRoleBinding", "PriorityClass", "StorageClass"),
)
"""Kinds for which several files may contain an identical object."""

_STORAGE_KINDS = ("StorageClass", "PersistentVolume", "PersistentVolumeClaim")
"""Kinds that the volume controllers act on if the cluster starts with either of the first two."""


class Extent(Enum):
    """How far manifests can be taken for all that there is.

    - ``WHOLE``: the user gave one release, or a dump of a cluster.
    - ``PARTIAL``: they are several releases, or were found in a repository.
    - ``CHANGE``: they are compared with another version, which shares their surroundings.
    """

    WHOLE = auto()
    PARTIAL = auto()
    CHANGE = auto()


@frozen
class Manifests:
    """The result of reading manifests.

    - ``objects``: the objects, in file order.
    - ``places``: the source location of each object, in the same order.
    - ``skipped``: counts of the kinds that the model does not know.
    - ``ignored``: counts of the valid fields that the model does not use.
    - ``files``: the number of files read.
    - ``passed_over``: files in a directory that are not manifests, each with the reason.
    - ``sized``: kind and key of each object whose author set ``spec.replicas``; dumped objects are
      excluded.
    - ``promised``: names of the Secrets that custom resources ask an operator to create.
    - ``stood_in``: the number of ReplicaSets that were converted from ReplicationControllers.
    - ``warnings``: likely mistakes that kubectl accepts, such as duplicate keys. ``check`` reports
      them as findings; other commands print them to standard error.
    - ``resources``: every object whose kind is not built in, as it is written.
    - ``stand_ins``, ``problems``: what adapters have made of these (``adapters/translation.py``).
    - ``unread``: the releases that were not rendered, and the invalid documents.
    - ``elsewhere``: by title, the objects of releases that are checked separately, but may run in
      the same cluster. Each is also listed in the namespace ``*``. "" stands for any object.
    - ``unseen_pods``: the workloads among those, and the invalid ones, as they are written.
    - ``extent``: whether anything else may be installed with them.
    """

    objects: tuple[KubeObject, ...]
    places: tuple[SourceLocation, ...] = ()
    skipped: dict[str, int] = field(factory=dict)
    ignored: dict[str, int] = field(factory=dict)
    files: int = 0
    passed_over: tuple[str, ...] = ()
    sized: frozenset[str] = frozenset()
    promised: frozenset[str] = frozenset()
    stood_in: int = 0
    warnings: tuple[ReaderWarning, ...] = field(default=(), kw_only=True)
    resources: tuple[Resource, ...] = field(default=(), kw_only=True)
    stand_ins: tuple[StandIn, ...] = field(default=(), kw_only=True)
    problems: tuple[tuple[Resource, Problem], ...] = field(default=(), kw_only=True)
    unread: tuple[Unread, ...] = field(default=(), kw_only=True)
    elsewhere: dict[str, SourceLocation] = field(factory=dict, kw_only=True, repr=False)
    unseen_pods: tuple[Document, ...] = field(default=(), kw_only=True, repr=False)
    extent: Extent = field(default=Extent.WHOLE, kw_only=True)
    _by_kind: dict[str, tuple[Any, ...]] = field(factory=dict, init=False, eq=False, repr=False)

    def of_kind(self, kind: str) -> tuple[Any, ...]:
        """Return the objects of one kind."""
        if kind not in self._by_kind:
            self._by_kind[kind] = tuple(obj for obj in self.objects if obj.kind == kind)
        return self._by_kind[kind]

    def unread_source(self, kind: str, namespace: str, name: str = "") -> Unread | None:
        """Return unread input that may contain such an object. An empty argument matches any."""
        # An object in the default namespace may be installed in any.
        other = "*" if namespace in ("", current_namespace()) else current_namespace()
        for key in (f"{namespace}/{name}", f"{other}/{name}"):
            if place := self.elsewhere.get(f"{kind} {key}") or self.elsewhere.get(""):
                title = place.release or f"file {place.file}"
                return Unread(title, "it is checked separately", place, obstacle=Obstacle.EXCLUDED)
        return next((each for each in self.unread if each.may_supply(kind, namespace, name)), None)

    @property
    def may_make_more_pods(self) -> bool:
        """Whether an operator may create pods that these manifests do not show."""
        custom = (obj.kind for obj in self.objects if isinstance(obj, CustomResource))
        return any(map(may_create_pods, (*self.skipped, *custom)))

    @property
    def not_acted_on(self) -> dict[str, int]:
        """Counts of the kinds that are read and stored but that nothing in the model acts on."""
        counts: dict[str, int] = {}
        binds = any(obj.kind in ("StorageClass", "PersistentVolume") for obj in self.objects)
        for obj in self.objects:
            if not (kind_named(obj.kind).acted_on or (binds and obj.kind in _STORAGE_KINDS)):
                counts[obj.kind] = counts.get(obj.kind, 0) + 1
        return counts


def read_manifests(
    paths: Sequence[str],
    is_read: Callable[[str, str], bool] | None = None,
    excused: ErrorFilter | None = None,
    *,
    edit: Callable[[str, str], str] | None = None,
    rendered: Sequence[Document] = (),
) -> Manifests:
    """Read all manifests in the given files and directories. ``-`` is standard input.

    ``is_read`` is called first with each name and text, and returns True if it has handled that
    text. ``edit`` returns the text to read instead. ``rendered`` are further objects. Raises
    ``BadInput`` for the first error.
    """
    texts: list[tuple[str, str]] = []
    passed_over: list[str] = []
    taken = False
    for path in paths:
        for name, text in read_texts(path, MAX_DUMP_BYTES if is_read else MAX_FILE_BYTES):
            if is_read is not None and is_read(name, text):
                taken = True
                continue
            reason = _skip_reason(text, name) if resolve_bundled(Path(path)).is_dir() else None
            if reason is None:
                texts.append((name, edit(name, text) if edit else text))
            else:
                passed_over.append(f"{name}: {reason}")
    advice = render_hint(paths)
    try:
        manifests = read_manifests_text(texts, excused, rendered)
    except BadInput as error:
        if advice:
            raise BadInput(f"{error}; {advice}") from None
        raise
    if not manifests.objects and not manifests.skipped and not taken:
        names = ", ".join("standard input" if path == "-" else path for path in paths)
        reason = advice or next(iter(passed_over), "the input contains only comments or whitespace")
        raise BadInput(f"{names}: no manifests: {reason}")
    for warning in manifests.warnings:
        report_warning(str(warning))
    return evolve(manifests, passed_over=(*passed_over, *filter(None, (advice,))))


def read_manifests_text(
    texts: Sequence[tuple[str, str]],
    excused: ErrorFilter | None = None,
    rendered: Sequence[Document] = (),
) -> Manifests:
    """Read manifests from (file name, text) pairs."""
    warnings: list[ReaderWarning] = []
    documents = [d for name, text in texts for d in split_documents(name, text, warnings.append)]
    found = read_documents([*documents, *rendered], excused)
    return evolve(found, files=len(texts), warnings=(*warnings, *found.warnings))


def read_documents(
    documents: Sequence[Document], excused: ErrorFilter | None = None, *, keep_going: bool = False
) -> Manifests:
    """Decode and validate documents. Raises ``BadInput`` for the first error.

    With ``keep_going``, each invalid document is listed in ``unread`` instead.
    """
    warnings: list[ReaderWarning] = []
    invalid: list[Unread] = []

    @contextmanager
    def reading(document: Document) -> Iterator[None]:
        try:
            yield
        except BadInput as error:
            if not keep_going:
                raise
            invalid.append(Unread.of_invalid(document, error))

    items = [(each.item, each.place) for each in documents]
    skipped: dict[str, int] = {}
    objects: list[Any] = []
    places: list[SourceLocation] = []
    ignored: dict[str, int] = {}
    sized: list[str] = []
    defined = _find_custom_kinds(items)
    min_replicas = dict(each for item, _ in items for each in keda_min_replicas(item))
    stood_in = 0
    resources: list[Resource] = []
    first: dict[tuple[str, str], Any] = {}
    seen: dict[tuple[str, str, str], SourceLocation] = {}
    for document in documents:
        item, place, obj = as_replica_set(document.item), document.place, None
        with reading(document):
            row = resolve_kind(item, place, defined)
            if row is None:
                resources.append(Resource.of(item, place))
                kind = qualified_kind(item)
                skipped[kind] = skipped.get(kind, 0) + 1
                continue
            found, place = _read_object(row, item, place, defined, excused)
            warnings += _warnings_about(row, item, place)
            if row is not KINDS.get(row.kind):
                resources.append(Resource.of(item, document.place))
            known = first.setdefault((found.kind, key_of(found)), found)
            if known is not found and (
                found.kind in ("Event", "CustomResourceDefinition")  # Helm skips a CRD that exists
                or (found.kind in _REPEATABLE_KINDS and known == found)
                or _is_other_version(known, found)
            ):
                continue  # files may repeat a Namespace; Events are listed in two API groups
            _check_unique_name(found, place, seen)
            obj = found
        if obj is None or row is None:
            continue
        stood_in += item is not document.item
        objects.append(
            _with_min_replicas(obj, min_replicas.get(f"{obj.kind} {key_of(obj)}", 0))
            if min_replicas
            else obj
        )
        places.append(place)
        if _has_field(item, ("spec", "replicas")) and not obj.metadata.uid:
            sized.append(f"{obj.kind} {key_of(obj)}")
        for path in (
            unread(obj) if row.acted_on and not isinstance(obj, _FULLY_READ_CLASSES) else ()
        ):
            if _USED_UNTYPED_FIELDS.search(path) or path.startswith("status."):
                continue
            if _has_field(item, path.split(".")):
                ignored[path] = ignored.get(path, 0) + 1
    return Manifests(
        tuple(objects),
        tuple(places),
        skipped,
        ignored,
        sized=frozenset(sized),
        promised=frozenset(name for item, _ in items for name in generated_secret_names(item)),
        stood_in=stood_in,
        warnings=tuple(warnings),
        resources=tuple(resources),
        unread=tuple(invalid),
    )


def read_built_in(item: Located, place: SourceLocation) -> tuple[Any, SourceLocation]:
    """Read one object of a built-in kind. Errors name the object that ``place`` names."""
    row = resolve_kind(item, place, {})
    if row is None:
        raise place.error(f"expected a built-in kind, found {qualified_kind(item)}")
    try:
        obj, found = _read_object(row, item, place, {})
    except LocatedError as error:
        raise evolve(error.place, object=place.object).error(error.problem) from None
    return obj, evolve(found, object=place.object)


def _is_other_version(one: Any, other: Any) -> bool:
    """Return whether a custom resource is given in two versions, as in kubebuilder's samples."""
    return getattr(one, "api_version", "") != getattr(other, "api_version", "")


def _with_min_replicas(obj: Any, replicas: int) -> Any:
    if obj.kind not in ("Deployment", "StatefulSet") or obj.spec.replicas >= replicas:
        return obj
    return evolve(obj, spec=evolve(obj.spec, replicas=replicas))


def _has_field(item: Located, path: Sequence[str]) -> bool:
    """Return whether the manifest sets the field explicitly, as opposed to by server defaulting."""
    if isinstance(item.value, list):
        return any(_has_field(each, path) for each in item.value)
    if not path:
        return True
    if not isinstance(item.value, dict):
        return False
    # Annotation keys and resource names may themselves contain dots.
    return any(
        _has_field(item.value[key], path[end:])
        for end in range(1, len(path) + 1)
        if (key := ".".join(path[:end])) in item.value
    )


def _skip_reason(text: str, name: str) -> str | None:
    """Return why a file in a directory is not a manifest, or None if it is one (valid or not)."""
    if "{{" in text and "}}" in text:
        try:  # alerting rules and dashboards also contain double braces
            read_manifests_text([(name, text)])
        except BadInput:
            return "an unrendered template, not a manifest"
    try:
        values = [document.value for _, document in parse_documents(text, name)]
    except BadInput:
        return None
    if any(isinstance(value, dict) and "kind" in value for value in values):
        return None
    return "not a manifest: no document has a kind" if values else None


def _find_custom_kinds(found: Sequence[tuple[Located, SourceLocation]]) -> Defined:
    """Return the custom kinds that CRDs among the manifests define."""
    defined: dict[tuple[str, str], Kind] = {}
    row = KINDS[CustomResourceDefinition.kind]
    for item, place in found:
        type_meta = (string_of(item.value.get("apiVersion")), string_of(item.value.get("kind")))
        if type_meta == (row.api_version, row.kind):
            with suppress(BadInput):  # it is reported when it is read as an object
                defined.update(defined_kinds(_read_object(row, item, place, {})[0]))
    return defined


def _read_object(
    row: Kind,
    item: Located,
    place: SourceLocation,
    defined: Defined,
    excused: ErrorFilter | None = None,
) -> tuple[Any, SourceLocation]:
    """Decode, default and validate an object as the API server would. Also return its location."""
    metadata = item.value.get("metadata")
    name = ""
    if metadata is not None and isinstance(metadata.value, dict):
        name = string_of(metadata.value.get("name")) or string_of(
            metadata.value.get("generateName")
        )
    place = evolve(place, path="", object=f"{row.kind} {name}".strip(), tree=item)
    for path, number in item.not_json():
        message = f"expected a valid JSON number, found {number.text}"
        raise _located_error(Cause(path, INVALID, message), item, place)
    data = item.plain()
    struct = openapi.struct_of(string_of(item.value["apiVersion"]), row.kind)
    is_dumped = _has_field(item, ("metadata", "uid")) and _has_field(
        item, ("metadata", "resourceVersion")
    )
    is_event = is_dumped and row.kind == "Event"  # may follow the other Event group's rules
    if struct is not None and not is_dumped:
        data = as_decoded(data, struct)
    if struct is not None and not is_event:
        for cause in openapi.check(data, struct, strict=is_dumped):
            if is_dumped and isinstance(cause, UnknownFieldCause) and not cause.near:
                continue  # written by a different Kubernetes release
            if excused is None or not excused(cause):
                raise _located_error(cause, item, place)
    for cause in disabled_fields(data, struct) if struct is not None and not is_dumped else ():
        raise _located_error(cause, item, place)
    if metadata is None or metadata.value is None:
        raise LocatedError(
            evolve(place, path="metadata"), "the field is missing", Defect.INCOMPLETE
        )
    try:
        is_converted = row.kind == "Event" and not is_dumped
        obj = decode_object(to_kept(data, row.api_version) if is_converted else data, defined)
    except Undecodable as error:
        raise _located_error(Cause(error.path, error.reason, error.message), item, place) from None
    namespace = (obj.metadata.namespace or current_namespace()) if row.namespaced else ""
    obj = evolve(obj, metadata=evolve(obj.metadata, namespace=namespace))
    obj = as_stored(with_distinct_owners(obj))
    if is_event:
        return obj, place
    sent = causes_of_manifest(obj, data["apiVersion"], gates_turned_off())
    for cause in causes_of(obj) if obj.metadata.uid else sent:
        if excused is None or not excused(cause):
            raise _located_error(_explained(cause, data, struct), item, place)
    return _apply_crd_schema(obj, row, item, place), place


def _warnings_about(row: Kind, item: Located, place: SourceLocation) -> list[ReaderWarning]:
    """Return warnings about the fields of a valid object that a cluster may treat differently."""
    if row.schema is not None:
        id, found = "pattern-not-understood", unchecked_values(item.plain(), row.schema.root)
    elif row.kind == "StatefulSet" and not _has_field(item, ("metadata", "uid")):
        id, found = "feature-gate-assumed", assumed_fields(item.plain(), "apps/v1/StatefulSet")
    else:
        return []
    return [
        ReaderWarning(id, evolve(place, path=path, line=item.line_of(path)), message)
        for path, message in found
    ]


def _apply_crd_schema(obj: Any, row: Kind, item: Located, place: SourceLocation) -> Any:
    """Validate a custom resource against its CRD's schema and return it as it would be stored."""
    if row.schema is None:
        return obj
    for path in read(item.plain(), row.schema)[1]:
        raise _located_error(Cause(path, UNKNOWN, "unknown field"), item, place)
    obj = as_defined(obj, row)
    terms = Terms(row=row, admission=Admission(rules=None if obj.metadata.uid else cel_rules()))
    for cause in custom_causes(obj, None, terms):
        if not isinstance(cause, EvaluationCause):  # may be a limit of our CEL evaluator
            raise _located_error(cause, item, place)
    return obj


def _explained(cause: Cause, data: Any, struct: str | None) -> Cause:
    """Return the schema's error for the same field if it has one, which suggests a valid value."""
    for each in openapi.check(data, struct) if struct else ():
        if cause.field in (each.field, each.field.rpartition(".")[0]):
            return each
    return cause


def _located_error(cause: Cause, item: Located, place: SourceLocation) -> BadInput:
    """Return a ``BadInput`` for a validation error, with the line of the offending field."""
    at = evolve(place, path=cause.field, line=item.line_of(cause.field))
    defects = {UNKNOWN: Defect.UNKNOWN_FIELD, REQUIRED: Defect.INCOMPLETE}
    defect = defects.get(cause.reason, Defect.OTHER)
    return LocatedError(
        at, cause.message, Defect.FEATURE_GATE if isinstance(cause, GatedCause) else defect
    )


def check_unique_names(objects: Sequence[Any], places: Sequence[SourceLocation]) -> None:
    """Raise ``BadInput`` if an object appears twice."""
    seen: dict[tuple[str, str, str], SourceLocation] = {}
    for obj, place in zip(objects, places, strict=True):
        _check_unique_name(obj, place, seen)


def _check_unique_name(
    obj: Any, place: SourceLocation, seen: dict[tuple[str, str, str], SourceLocation]
) -> None:
    meta = obj.metadata
    first = seen.setdefault((obj.kind, meta.namespace, meta.name), place)
    if meta.name and first is not place:
        raise LocatedError(
            evolve(place, path="metadata.name"),
            f"duplicate {obj.kind} {meta.name!r}; first defined in {first.file}, document "
            f"{first.document}, line {first.line}; remove one of them, or compare two versions "
            "with `wavetank check NEW --from OLD`",
            Defect.OTHER if first.file == place.file else Defect.CONFLICT,
        )
