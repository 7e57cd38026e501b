"""What clients ask of the API server, and what it answers.

Models the verbs of the Kubernetes API (staging/src/k8s.io/apiserver/pkg/endpoints). Rules of this
file: a request is a value that can wait in an outbox, be sent twice or be lost. Objects are named
by kind and key (``default/web-1``). ``resource_version`` None means "whatever is there now".
"""

from __future__ import annotations

from typing import Any, ClassVar

from attrs import frozen

from wavetank.model.api.causes import Cause
from wavetank.model.api.meta import key_of
from wavetank.model.sorts import NodeName, ObjectKey, Revision, Uid, Words


@frozen
class Create:
    """POST. With an empty name and ``generate_name`` set, the server completes the name.

    ``obj``: the object as its maker wants it.
    """

    obj: Any


@frozen
class Update:
    """PUT of everything but the status; 409 unless the object is still at that version.

    ``obj``: the object as it is to be; ``resource_version``: of the version that it is based on,
    None: of any.
    """

    obj: Any
    resource_version: Revision | None = None


@frozen
class UpdateStatus:
    """PUT of the status alone; 409 unless the object is still at that version.

    ``obj``: the object with the status that it is to have; ``resource_version``: of the version
    that it is based on, None: of any.
    """

    obj: Any
    resource_version: Revision | None = None


@frozen
class Delete:
    """DELETE, of whatever has the name unless ``uid`` or ``resource_version`` say otherwise.

    ``grace_period_seconds``: None for the object's own, 0 for at once. ``propagation``: Background,
    Foreground or Orphan, None for what the kind does. ``kind``, ``key``: of the object.
    """

    kind: str
    key: ObjectKey
    uid: Uid | None = None
    resource_version: Revision | None = None
    grace_period_seconds: int | None = None
    propagation: str | None = "Background"


@frozen
class Bind:
    """POST to a pod's ``binding``: give it its node.

    ``key``, ``uid``: of the pod, None for any uid; ``node_name``: where to.
    """

    key: ObjectKey
    node_name: NodeName
    uid: Uid | None = None


@frozen
class Evict:
    """POST to a pod's ``eviction``: delete it if the disruption budgets allow.

    ``key``: of the pod.
    """

    key: ObjectKey


@frozen
class Get:
    """GET of the object as it is in the store now (a quorum read).

    ``kind``, ``key``: of the object.
    """

    kind: str
    key: ObjectKey


@frozen
class List:
    """GET of a collection, as new as ``resource_version`` says.

    ``kind``; ``key``: a namespace and a slash, "" for all of them. ``resource_version``: None for
    the state of now, 0 for whatever the API server's cache has, else one that is not older;
    ``exact``: the state at that very one. Answered with the objects as ``KeyValue``, by key.
    """

    kind: str
    key: ObjectKey = ""
    resource_version: Revision | None = None
    exact: bool = False


@frozen
class Finalize:
    """PUT to a namespace's ``finalize``: somebody who has cleaned up in it says so.

    ``key``: its name; ``finalizers``: who has still to clean up. Without any it is removed.
    """

    kind: ClassVar[str] = "Namespace"

    key: ObjectKey
    finalizers: tuple[str, ...] = ()


Request = Create | Update | UpdateStatus | Delete | Bind | Evict | Get | List | Finalize


@frozen(slots=False)
class Response:
    """The answer: an HTTP ``code``, and the ``reason`` of the Status when it is an error.

    ``obj`` is the object after the request (as it was, for a deletion that removed it), and
    ``resource_version`` its version. ``causes``: what validation found wrong. ``message``: why not,
    in words.
    """

    code: int = 200
    reason: str = ""
    message: Words = ""
    obj: Any = None
    resource_version: Revision = 0
    causes: tuple[Cause, ...] = ()

    @property
    def ok(self) -> bool:
        """True when the server did what was asked."""
        return self.code < 400


@frozen
class Removed(Response):
    """The answer to a request that has removed the object, told apart where it is told in full."""


@frozen
class Told(Response):
    """A refusal whose ``message`` is all that is to be told: somebody else has written it."""


def target_of(request: Request) -> tuple[str, str]:
    """(kind, key) of what the request is about; the key of a create may end in ``/``."""
    match request:
        case Create() | Update() | UpdateStatus():
            return request.obj.kind, key_of(request.obj)
        case Bind() | Evict():
            return "Pod", request.key
        case _:
            return request.kind, request.key


def describe(request: Any) -> str:
    """``update Deployment default/web``: verb, kind and key; what is no such request as it is."""
    if not isinstance(request, Request):
        return f"send {request}"
    kind, key = target_of(request)
    verb = {"UpdateStatus": "update the status of"}.get(
        type(request).__name__, type(request).__name__.lower()
    )
    if isinstance(request, Create) and key.endswith("/"):
        key += request.obj.metadata.generate_name + "*"
    bound = f" to {request.node_name}" if isinstance(request, Bind) else ""
    return f"{verb} {kind} {key}{bound}".rstrip()
