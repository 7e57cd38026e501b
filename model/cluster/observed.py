"""What can be seen of the API: writes that took effect, bindings."""

from __future__ import annotations

from typing import TYPE_CHECKING, Any

from attrs import frozen

from wavetank.model.apiserver.requests import Request
from wavetank.model.sorts import Moment, NodeName, ObjectKey, ProcessName, Revision, Uid
from wavetank.model.world import Observation

if TYPE_CHECKING:
    from wavetank.model.apiserver.http import HttpRequest

GIVEN_UP = ", given up"
"""After the name of a writer who waited no longer when the write took effect."""


@frozen(slots=False)
class ApiEvent(Observation):
    """A write took effect. ``verb``: created, updated or deleted; ``before``: the object before.

    ``by``: the process that asked for it, with this ``request``; ``at``: the API server's clock.
    ``kind``, ``key``, ``uid``: of the object; ``resource_version``: the revision of the write;
    ``obj``: the object after it, as it was last where it was deleted.
    """

    verb: str
    kind: str
    key: ObjectKey
    uid: Uid
    resource_version: Revision
    by: str
    obj: Any
    before: Any
    request: Request | HttpRequest
    at: Moment

    def sentence(self) -> str:
        return f"{self.kind} {self.key} {self.verb} at {self.resource_version} by {self.by}"


@frozen
class Bound(Observation):
    """A pod was bound to a node.

    ``pod``, ``uid``: its key and uid; ``node``: where to; ``by``: the process that asked for it.
    """

    pod: ObjectKey
    uid: Uid
    node: NodeName
    by: str

    def sentence(self) -> str:
        return f"pod {self.pod} ({self.uid}) is bound to {self.node} by {self.by}"


@frozen
class StoppedLeading(Observation):
    """A leader leads no more, and its process ends.

    ``process``: its name; ``why``: in words.
    """

    process: ProcessName
    why: str

    def sentence(self) -> str:
        return f"{self.process} leads no more, {self.why}"


@frozen
class Corrupted(Observation):
    """A stored object has changed, and nobody has written it.

    ``kind``, ``key``: of the object; ``resource_version``: since when it is so.
    """

    kind: str
    key: ObjectKey
    resource_version: Revision

    def sentence(self) -> str:
        return f"{self.kind} {self.key} is another since {self.resource_version}; nobody wrote it"
