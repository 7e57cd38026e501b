"""Paths of the API: which object, collection or subresource a path stands for.

Models ``RequestInfoFactory`` (apiserver/pkg/endpoints/request/requestinfo.go). Rules of this file:
``/api/v1`` for the core group, ``/apis/<group>/<version>`` for the others; then ``namespaces/<ns>``
for what is in one, the plural, the name, the subresource. A path that leads nowhere gives None.
"""

from __future__ import annotations

from collections.abc import Mapping
from functools import cache

from attrs import frozen

from wavetank.model.api.rows import ROWS, Kind
from wavetank.model.apiserver.release import Release

_WHOLE = ("", "status", "resize", "ephemeralcontainers", "finalize")
"""Subresources that are read and written as the object itself."""


@frozen
class Route:
    """What a path stands for.

    ``row``: the kind. ``api_version``: the one that the path says, in which is answered.
    ``namespace``: "" for all of them, and for kinds of the cluster. ``name``: "" for the
    collection. ``subresource``: ``status``, ``scale``, ...; "" for the object itself.
    """

    row: Kind
    api_version: str
    namespace: str = ""
    name: str = ""
    subresource: str = ""

    @property
    def group(self) -> str:
        """The API group, "" for the core one."""
        return self.api_version.rpartition("/")[0]

    @property
    def key(self) -> str:
        """The object, as work queues call it."""
        return f"{self.namespace}/{self.name}" if self.namespace else self.name

    @property
    def resource(self) -> str:
        """``pods``, ``pods/binding``; a status counts as the object."""
        plural = self.row.plural
        return f"{plural}/{self.subresource}" if self.subresource not in _WHOLE else plural


@frozen
class Place:
    """A path that was taken apart: ``group`` and ``version``, then the rest of it (``parts``)."""

    group: str
    version: str
    parts: tuple[str, ...]

    @property
    def api_version(self) -> str:
        """``apps/v1``; ``v1`` in the core group."""
        return f"{self.group}/{self.version}" if self.group else self.version

    @property
    def within(self) -> tuple[str, ...]:
        """The parts after the namespace: the plural, then maybe a name and a subresource."""
        parts = self.parts
        is_inside = len(parts) > 2 and parts[0] == "namespaces" and parts[2] not in _OF_NAMESPACES
        return parts[2:] if is_inside else parts

    @property
    def plural(self) -> str:
        """The resource that is asked for."""
        return self.within[0]


_OF_NAMESPACES = ("status", "finalize")


def take_apart(path: str) -> Place | None:
    """Group, version and the rest of a path; None for one outside the API of objects."""
    parts = [part for part in path.split("/") if part]
    if len(parts) >= 3 and parts[0] == "api":
        return Place("", parts[1], tuple(parts[2:]))
    if len(parts) >= 4 and parts[0] == "apis":
        return Place(parts[1], parts[2], tuple(parts[3:]))
    return None


@cache
def served_rows(release: Release) -> Mapping[tuple[str, str], Kind]:
    """The built-in kinds that a release serves, by (apiVersion, plural)."""
    found = {
        (version, row.plural): row for row in ROWS for version in (row.api_version, *row.served)
    }
    if release.serves_old_versions:
        found.update(((version, row.plural), row) for row in ROWS for version in row.gone)
    return found


def route_of(place: Place, row: Kind) -> Route | None:
    """The route to a resource of this kind; None when the path is none of the kind's."""
    parts = place.within
    namespace = "" if parts == place.parts else place.parts[1]
    if namespace and not row.namespaced:
        return None
    name, subresource, *more = (*parts[1:], "", "")
    if any(more) or (name and row.namespaced and not namespace):
        return None
    if subresource and subresource not in row.subresources:
        return None
    return Route(row, place.api_version, namespace, name, subresource)
