"""Read-your-writes tracking: a process's recent writes, and whether its informers show them.

Models ``ConsistencyStore`` (client-go util/consistency, KEP-5647, enabled by default since
Kubernetes 1.36 for the controllers that create pods). After each create and status update, a
controller records the resourceVersion under the key that it is reconciling. It skips that key until
each of its informers has caught up. The records are lost when the process exits, and a write that
succeeded despite an error response is never recorded. The EndpointSlice controller has always
waited in this way, for all its writes (``EndpointSliceTracker``).
"""

from __future__ import annotations

from collections.abc import Hashable, Sequence

from wavetank.model.apiserver.requests import (
    Create,
    Delete,
    Request,
    Response,
    Update,
    UpdateStatus,
    request_target,
)
from wavetank.model.frozen_map import FrozenMap
from wavetank.model.semantic_types import Revision

VersionsByKind = FrozenMap[str, Revision]
"""The last resourceVersion written, by kind."""

TrackedWrites = FrozenMap[Hashable, VersionsByKind]
"""The writes to wait for, by work queue key."""

NO_TRACKED_WRITES: TrackedWrites = FrozenMap()


POD_CREATOR_WRITES = (Create, UpdateStatus)
"""The request types that pod-creating controllers wait for."""

ALL_WRITES = (Create, Update, UpdateStatus, Delete)
"""All request types that write a single object."""


def record_write(
    written: TrackedWrites,
    key: Hashable,
    kinds: Sequence[str],
    request: Request,
    response: Response,
    whole: bool = False,
) -> TrackedWrites:
    """Record a successful write (``WroteAt``), unless the process has no informer for its kind.

    With ``whole``, record all writes, not only those that pod-creating controllers wait for.
    """
    if not response.ok or not isinstance(request, ALL_WRITES if whole else POD_CREATOR_WRITES):
        return written
    kind, _ = request_target(request)
    if kind not in kinds:
        return written
    versions = written.get(key, FrozenMap())
    return written.set(key, versions.set(kind, response.resource_version))


def describe_unobserved_write(
    written: TrackedWrites, key: Hashable, kinds: Sequence[str], synced: Sequence[int]
) -> str:
    """Describe a write that the informers do not show yet (``EnsureReady``), or return "".

    ``synced`` holds the resourceVersion that the informer of each of ``kinds`` has reached.
    """
    versions = written.get(key)
    if versions is not None:
        for kind, has_seen in zip(kinds, synced, strict=True):
            wrote = versions.get(kind, 0)
            if has_seen < wrote:
                return (
                    f"its {kind} cache is at resourceVersion {has_seen}, behind its own write at "
                    f"{wrote}"
                )
    return ""
