"""A manifest as plain data with its source lines, and what an adapter can say about it."""

from __future__ import annotations

import re
from typing import Any, Literal

from attrs import evolve, field, frozen

from wavetank.core.errors import BadInput
from wavetank.core.settings.namespaces import current_namespace
from wavetank.manifests.located_yaml import LocatedValue, SourceLocation

_PATH_PART = re.compile(r"\[(\d+)]|([^.\[]+)")
_TYPE_NAMES = {
    str: "a string",
    int: "an integer",
    bool: "a boolean",
    list: "a list",
    dict: "an object",
}


def is_placeholder(name: str) -> bool:
    """Return whether a name has a variable, or the text that replaces one of unknown value."""
    return re.search(r"\$[{(]|\{\{|<\S+>|\.invalid\b", name) is not None


@frozen(eq=False)
class Resource:
    """One object of the input, as it is written.

    - ``data``: the manifest, as dicts and lists.
    - ``namespace``: its namespace, or that of ``--namespace`` if it names none.
    - ``place``: its file and line.
    """

    data: dict[str, Any]
    namespace: str
    place: SourceLocation

    @classmethod
    def of(cls, item: LocatedValue, place: SourceLocation) -> Resource:
        """Return the resource for a parsed document."""
        found = cls(item.plain(), "", evolve(place, path="", tree=item))
        place = evolve(found.place, object=f"{found.kind} {found.name}".strip())
        return cls(found.data, found.get("metadata.namespace", "") or current_namespace(), place)

    @property
    def kind(self) -> str:
        """The kind without its group: ``Rollout``."""
        return str(self.data["kind"])

    @property
    def qualified_kind(self) -> str:
        """The kind with its group, unless that is a core group: ``Rollout.argoproj.io``."""
        group = str(self.data["apiVersion"]).rpartition("/")[0]
        return f"{self.kind}.{group}" if "." in group else self.kind

    @property
    def name(self) -> str:
        """``metadata.name``."""
        return str(self.get("metadata.name", ""))

    @property
    def title(self) -> str:
        """The kind, namespace and name: ``Rollout shop/web``."""
        return f"{self.kind} {self.namespace}/{self.name}"

    def get(self, path: str, default: Any = None) -> Any:
        """Return the value at a path such as ``spec.rules[0].name``, or ``default`` if unset.

        Raises ``BadInput`` with the line if the value has another type than a given default.
        """
        value: Any = self.data
        for index, key in _PATH_PART.findall(path):
            if not isinstance(value, list if index else dict):
                raise self.error(path, "its parent field has the wrong type")
            parent: Any = value
            value = (parent[int(index) :] or [None])[0] if index else parent.get(key)
            if value is None:
                return default
        if type(default) in _TYPE_NAMES and type(value) is not type(default):
            raise self.error(path, f"expected {_TYPE_NAMES[type(default)]}, found {value!r}")
        return value

    def items(self, path: str) -> list[str]:
        """Return the paths of the items of a list: ``spec.rules[0]``, ``spec.rules[1]``."""
        return [f"{path}[{number}]" for number in range(len(self.get(path, [])))]

    def error(self, path: str, message: str) -> BadInput:
        """Return a ``BadInput`` that points at this field."""
        line = self.place.tree.line_of(path) if self.place.tree else self.place.line
        return evolve(self.place, path=path, line=line).error(message)


@frozen
class Problem:
    """A fault in a custom resource, which ``check`` reports as a finding.

    - ``id``: the finding's stable id, such as ``route-not-accepted``.
    - ``path``: the field to change, which gives the line.
    - ``message``: what happens. It is printed after the resource's name.
    - ``fix``: what to change.
    - ``severity``: ``error``, ``warning`` or ``note``.
    - ``missing``: the object whose absence is the fault, such as ``Service shop/web``. Something
      outside the input may supply it.
    """

    id: str
    path: str
    message: str
    fix: str
    severity: Literal["error", "warning", "note"] = field(default="error")
    missing: str = ""

    @severity.validator
    def _is_severity(self, attribute: Any, value: str) -> None:
        if value not in ("error", "warning", "note"):
            raise ValueError(f"severity: expected error, warning or note, found {value!r}")


@frozen
class AdaptedObject:
    """A built-in object that is simulated in place of a custom resource.

    - ``kind``, ``name``: those of the object, which is in the resource's namespace.
    - ``resource``: the custom resource.
    - ``terms``: pairs of a phrase in findings and its replacement for the custom kind.
    - ``replaces``: kind and key of the objects of the input that the resource takes over.
    """

    kind: str
    name: str
    resource: Resource
    terms: tuple[tuple[str, str], ...] = ()
    replaces: tuple[str, ...] = ()

    @property
    def title(self) -> str:
        """The kind, namespace and name of the built-in object."""
        return f"{self.kind} {self.resource.namespace}/{self.name}"
