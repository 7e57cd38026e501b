"""The pod subresources ``ephemeralcontainers`` and ``resize``.

Models ``EphemeralContainersREST`` and ``ResizeREST`` (pkg/registry/core/pod/storage/storage.go).
Only the subresource's fields and ``managedFields`` are taken from the request. The validation rules
are defined with the Pod type (``ephemeral_containers``, ``resizing``).
"""

from __future__ import annotations

from collections.abc import Callable, Iterator, Mapping

from wavetank.model.api.causes import FORBIDDEN, Cause
from wavetank.model.api.ephemeral_containers import (
    MIRROR,
    ephemeral_containers_change,
    with_ephemeral_containers,
)
from wavetank.model.api.kinds import causes_of
from wavetank.model.api.meta import ObjectMeta, key_of
from wavetank.model.api.pod import Pod
from wavetank.model.api.pod_resize import resize_change, resized
from wavetank.model.apiserver.errors import invalid
from wavetank.model.apiserver.handler_options import Terms
from wavetank.model.apiserver.requests import Response
from wavetank.model.apiserver.strict_validation import asked_of_clients
from wavetank.model.apiserver.transaction import Prepared, put_over
from wavetank.model.apiserver.updates import metadata_refused, with_servers_part
from wavetank.model.etcd.requests import KeyValue
from wavetank.model.evolve import evolve
from wavetank.model.values import frozen


@frozen
class Part:
    """The update strategy of a pod subresource.

    - ``taken(pod, wanted)``: returns the pod with only the subresource's fields changed.
    - ``refused(old, new)``: yields the validation errors.
    - ``not_mirrored``: the error message for static pods, which do not support the subresource.
    """

    taken: Callable[[Pod, Pod], Pod]
    refused: Callable[[Pod, Pod], Iterator[Cause]]
    not_mirrored: str


PARTS: Mapping[str, Part] = {
    "ephemeralcontainers": Part(
        with_ephemeral_containers,
        ephemeral_containers_change,
        "static pods do not support ephemeral containers",
    ),
    "resize": Part(resized, resize_change, "static pods cannot be resized"),
}
"""Update strategies by subresource name."""


def with_part(found: KeyValue, wanted: Pod, subresource: str, terms: Terms) -> Prepared | Response:
    """Return the transaction that updates the pod through the subresource, or a response."""
    pod: Pod = found.value
    part = PARTS[subresource]
    changed = part.taken(pod, wanted)
    if changed is not wanted:
        changed = evolve(changed, metadata=_with_managers_of(pod, wanted))
    # A first resize adds the present resources to the status.
    changed = evolve(with_servers_part(pod, changed, terms), status=changed.status)
    causes = (
        *metadata_refused(pod, changed),
        *causes_of(changed),
        *part.refused(pod, changed),
    )
    if terms.api_version and not causes:
        gates = terms.admission.disabled_gates
        causes = tuple(asked_of_clients(pod, changed, terms.api_version, gates))
    if MIRROR in pod.metadata.annotations:
        causes = (Cause("[]", FORBIDDEN, part.not_mirrored),)
    if causes:
        return invalid(Pod.kind, key_of(pod), causes)
    if changed == pod:
        return Response(obj=pod, resource_version=found.mod_revision)
    return put_over(found, changed)


def _with_managers_of(pod: Pod, wanted: Pod) -> ObjectMeta:
    """Return the pod's metadata with the ``managedFields`` of ``wanted``."""
    rest = pod.metadata.rest.discard("managedFields")
    managers = wanted.metadata.rest.get("managedFields")
    if managers:
        rest = rest.set("managedFields", managers)
    return evolve(pod.metadata, rest=rest)
