"""Namespace deletion: a namespace is marked Terminating, then emptied, then removed.

Models ``REST.Delete`` and ``FinalizeREST`` (pkg/registry/core/namespace/storage/storage.go).
``spec.finalizers`` lists the controllers that must clean up first, including the control plane's
namespace controller. The namespaces in ``IMMORTAL`` cannot be deleted.
"""

from __future__ import annotations

from wavetank.model.api.namespace import Namespace
from wavetank.model.apiserver.admission.chain import weighed_deletion
from wavetank.model.apiserver.deletion import (
    deleted,
    finalizers_left,
    precondition_failed,
)
from wavetank.model.apiserver.effects import Handler
from wavetank.model.apiserver.errors import conflict, forbidden
from wavetank.model.apiserver.guaranteed_update import guaranteed_update
from wavetank.model.apiserver.handler_options import Terms
from wavetank.model.apiserver.requests import Delete, Finalize, Response
from wavetank.model.apiserver.transaction import Prepared, put_over
from wavetank.model.apiserver.updates import replaced
from wavetank.model.etcd.requests import KeyValue
from wavetank.model.evolve import evolve
from wavetank.model.semantic_types import Moment

IMMORTAL = ("default", "kube-system", "kube-public")


def delete_namespace(request: Delete, now: Moment, terms: Terms) -> Handler:
    """Mark a namespace as Terminating, or remove it if it is marked and has no finalizers left."""
    if request.key in IMMORTAL:
        return forbidden(Namespace.kind, request.key, "this namespace may not be deleted")
    return (
        yield from guaranteed_update(
            Namespace.kind,
            request.key,
            lambda found: weighed_deletion(found, terminated(found, request, now), terms),
            terms,
        )
    )


def terminated(found: KeyValue, request: Delete, now: Moment) -> Prepared | Response:
    """Return the transaction that marks or removes the namespace, or a response."""
    namespace: Namespace = found.value
    why = precondition_failed(found, request)
    if why is not None:
        return conflict(Namespace.kind, request.key, why)
    metadata = namespace.metadata
    if metadata.deletion_timestamp is None:
        finalizers = finalizers_left(namespace, request)
        marked = evolve(metadata, deletion_timestamp=now, finalizers=finalizers)
        status = evolve(namespace.status, phase="Terminating")
        return put_over(found, evolve(namespace, metadata=marked, status=status))
    if namespace.spec.finalizers:
        return Response(obj=namespace, resource_version=found.mod_revision)
    return deleted(found, request, now)


def finalize_conflict(found: KeyValue, request: Finalize) -> Response | None:
    """Return a conflict if the namespace was recreated or its finalizers changed, else None."""
    namespace: Namespace = found.value
    uid = namespace.metadata.uid
    if request.uid not in (None, uid):
        return conflict(Namespace.kind, request.key, f"its uid is {uid}, not {request.uid}")
    if request.previous not in (None, namespace.spec.finalizers):
        return conflict(Namespace.kind, request.key, "its finalizers have been modified")
    return None


def finalized(found: KeyValue, finalizers: tuple[str, ...]) -> Prepared | Response:
    """Return the transaction that sets ``spec.finalizers``, or a response.

    A terminating namespace with no finalizers left is removed.
    """
    namespace: Namespace = found.value
    return replaced(found, evolve(namespace, spec=evolve(namespace.spec, finalizers=finalizers)))
