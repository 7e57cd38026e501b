"""Label and field selectors in queries: ``app in (web, db),!old``, ``status.phase=Running``.

Models ``labels.Parse`` (apimachinery/pkg/labels/selector.go), ``fields.ParseSelector`` and the
selectable fields of each kind (``pkg/apis/core/v1/conversion.go`` and ``SelectableFields``). An
invalid selector raises :class:`BadSelector`, which the server turns into an error response.
"""

from __future__ import annotations

import re
from collections.abc import Mapping
from typing import Any

from wavetank.model.api.job_selector import as_read
from wavetank.model.api.meta import KubeObject
from wavetank.model.api.name_formats import not_a_label_value, not_a_qualified_name
from wavetank.model.api.object_codec import encode_object
from wavetank.model.api.selectors import Requirement, satisfies
from wavetank.model.apiserver.routes import Route
from wavetank.model.values import frozen


class BadSelector(ValueError):
    """Error for a selector that is malformed or uses a field that the kind does not support."""


@frozen
class Selecting:
    """The label and field selectors of a list or watch. An object must match all of them.

    ``labels`` holds the label requirements, and ``fields`` holds (path, value, must be equal)
    tuples.
    """

    labels: tuple[Requirement, ...] = ()
    fields: tuple[tuple[str, str, bool], ...] = ()

    @property
    def name(self) -> str:
        """Return the name that a ``metadata.name`` field selector requires, or "" if none does."""
        wanted = (value for path, value, equal in self.fields if equal and path == _NAME)
        return next(wanted, "")

    def takes(self, obj: KubeObject) -> bool:
        """Return whether the object matches the selectors."""
        labels = as_read(obj).metadata.labels
        if not all(satisfies(each, labels) for each in self.labels):
            return False
        if not self.fields:
            return True
        data = encode_object(obj)
        return all((_at(data, path) == value) is equal for path, value, equal in self.fields)


EVERYTHING = Selecting()

_SET = re.compile(r"(?P<key>\S+)\s+(?P<operator>in|notin)\s*\((?P<values>[^()]*)\)\Z")
_SPLIT = re.compile(r",(?![^()]*\))")
_RELATIONS = {"!=": "NotIn", "==": "In", "=": "In", ">": "Gt", "<": "Lt"}
_RELATION = re.compile(r"!=|==|=|>|<")


def parse_labels(text: str) -> tuple[Requirement, ...]:
    """Parse a ``labelSelector``. Raises :class:`BadSelector`."""
    return tuple(_requirement(part.strip()) for part in _SPLIT.split(text)) if text.strip() else ()


def _requirement(text: str) -> Requirement:
    found = _SET.match(text)
    if found is not None:
        values = tuple(sorted({value.strip() for value in found["values"].split(",")}))
        operator = "In" if found["operator"] == "in" else "NotIn"
        return _good(Requirement(found["key"], operator, values), text)
    relation = _RELATION.search(text)
    if relation is not None:
        key, value = text[: relation.start()].strip(), text[relation.end() :].strip()
        return _good(Requirement(key, _RELATIONS[relation[0]], (value,)), text)
    if text.startswith("!"):
        return _good(Requirement(text[1:].strip(), "DoesNotExist"), text)
    return _good(Requirement(text, "Exists"), text)


def _good(requirement: Requirement, text: str) -> Requirement:
    why = not_a_qualified_name(requirement.key)
    for value in requirement.values:
        if why is None and requirement.operator in ("Gt", "Lt"):
            why = None if re.fullmatch("[0-9]+", value) else "for 'Gt', 'Lt' a number is expected"
        elif why is None:
            why = not_a_label_value(value)
    if why is not None:
        raise BadSelector(f"unable to parse requirement {text!r}: {why}")
    return requirement


_NAME = "metadata.name"
_OF_ALL = (_NAME, "metadata.namespace")
_FIELDS: Mapping[str, tuple[str, ...]] = {
    "Pod": (
        "spec.nodeName",
        "spec.restartPolicy",
        "spec.schedulerName",
        "spec.serviceAccountName",
        "spec.hostNetwork",
        "status.phase",
        "status.podIP",
        "status.nominatedNodeName",
    ),
    "Node": ("spec.unschedulable",),
    "Namespace": ("status.phase",),
    "Secret": ("type",),
    "Service": ("spec.clusterIP", "spec.type"),
    "Job": ("status.successful",),
    "CertificateSigningRequest": ("spec.signerName",),
    "ResourceSlice": ("spec.nodeName", "spec.driver"),
    "ReplicationController": ("status.replicas",),
    "Event": (
        "involvedObject.kind",
        "involvedObject.namespace",
        "involvedObject.name",
        "involvedObject.uid",
        "involvedObject.apiVersion",
        "involvedObject.resourceVersion",
        "involvedObject.fieldPath",
        "reason",
        "reportingComponent",
        "source",
        "type",
    ),
}
"""The selectable fields of each kind, besides name and namespace."""

_CALLED_OTHERWISE = {"status.successful": "status.succeeded", "source": "source.component"}
_UNSAID = {"status.successful": "0", "status.replicas": "0"}


def _selectable(route: Route) -> dict[str, str]:
    """Return the paths of the selectable fields, by the names that this route's selectors use."""
    row = route.row
    specific = _FIELDS.get(row.kind, ()) if row.schema is None else row.schema.selectable
    common = (_NAME,) if row.name in ("Node", "Namespace") else _OF_ALL
    fields = {path: path for path in (*common, *specific)}
    if route.group == "events.k8s.io":
        del fields["source"]
        return {
            path.replace("involvedObject", "regarding").replace("Component", "Controller"): path
            for path in fields
        }
    return fields | {"spec.host": "spec.nodeName"} if row.name == "Pod" else fields


_TERM = re.compile(r"([^=!]*)(!=|==|=)((?:[^\\=]|\\[\\,=])*)")


def parse_fields(text: str, route: Route) -> tuple[tuple[str, str, bool], ...]:
    """Parse a ``fieldSelector`` for a collection. Raises :class:`BadSelector`."""
    terms = []
    for part in filter(None, re.split(r"(?<!\\),", text)):
        term = _TERM.fullmatch(part)
        if term is None:
            raise BadSelector(f"invalid selector: {part!r}; can't understand it")
        label, relation, value = term.groups()
        path = _selectable(route).get(label)
        if path is None:
            raise BadSelector(f"field label not supported: {label}")
        terms.append((path, re.sub(r"\\(.)", r"\1", value), relation != "!="))
    return tuple(terms)


def _at(data: Any, path: str) -> str:
    """Return a field as the string that selectors compare, using its zero value if unset."""
    for key in _CALLED_OTHERWISE.get(path, path).split("."):
        data = data.get(key) if isinstance(data, dict) else None
    if data is None:
        return _UNSAID.get(
            path, "false" if path in ("spec.unschedulable", "spec.hostNetwork") else ""
        )
    return str(data).lower() if isinstance(data, bool) else str(data)
