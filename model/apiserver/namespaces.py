"""Namespace deletion: a namespace is marked Terminating, then emptied, then removed.

Models ``REST.Delete`` and ``FinalizeREST`` (pkg/registry/core/namespace/storage/storage.go).
``spec.finalizers`` lists the controllers that must clean up first, including the control plane's
namespace controller. The namespaces in ``IMMORTAL_NAMESPACES`` cannot be deleted.
"""

from __future__ import annotations

from wavetank.model.api.namespace import Namespace
from wavetank.model.apiserver.admission.chain import admit_deletion
from wavetank.model.apiserver.deletion import (
    delete_precondition_error,
    finalizers_after_delete,
    prepare_deletion,
)
from wavetank.model.apiserver.effects import Handler
from wavetank.model.apiserver.errors import conflict, forbidden
from wavetank.model.apiserver.guaranteed_update import guaranteed_update
from wavetank.model.apiserver.handler_options import HandlerOptions
from wavetank.model.apiserver.requests import Delete, Finalize, Response
from wavetank.model.apiserver.transaction import PreparedTxn, prepare_update_txn
from wavetank.model.apiserver.updates import prepare_validated_update
from wavetank.model.etcd.requests import KeyValue
from wavetank.model.evolve import evolve
from wavetank.model.semantic_types import Moment

IMMORTAL_NAMESPACES = ("default", "kube-system", "kube-public")


def delete_namespace(request: Delete, now: Moment, terms: HandlerOptions) -> Handler:
    """Mark a namespace as Terminating, or remove it if it is marked and has no finalizers left."""
    if request.key in IMMORTAL_NAMESPACES:
        return forbidden(Namespace.kind, request.key, "this namespace may not be deleted")
    return (
        yield from guaranteed_update(
            Namespace.kind,
            request.key,
            lambda found: admit_deletion(
                found, prepare_namespace_deletion(found, request, now), terms
            ),
            terms,
        )
    )


def prepare_namespace_deletion(
    found: KeyValue, request: Delete, now: Moment
) -> PreparedTxn | Response:
    """Return the transaction that marks or removes the namespace, or a response."""
    namespace: Namespace = found.value
    error = delete_precondition_error(found, request)
    if error is not None:
        return conflict(Namespace.kind, request.key, error)
    metadata = namespace.metadata
    if metadata.deletion_timestamp is None:
        finalizers = finalizers_after_delete(namespace, request)
        marked = evolve(metadata, deletion_timestamp=now, finalizers=finalizers)
        status = evolve(namespace.status, phase="Terminating")
        return prepare_update_txn(found, evolve(namespace, metadata=marked, status=status))
    if namespace.spec.finalizers:
        return Response(obj=namespace, resource_version=found.mod_revision)
    return prepare_deletion(found, request, now)


def check_finalize_conflict(found: KeyValue, request: Finalize) -> Response | None:
    """Return a conflict if the namespace was recreated or its finalizers changed, else None."""
    namespace: Namespace = found.value
    uid = namespace.metadata.uid
    if request.uid not in (None, uid):
        return conflict(Namespace.kind, request.key, f"its uid is {uid}, not {request.uid}")
    if request.previous not in (None, namespace.spec.finalizers):
        return conflict(Namespace.kind, request.key, "its finalizers have been modified")
    return None


def prepare_finalize(found: KeyValue, finalizers: tuple[str, ...]) -> PreparedTxn | Response:
    """Return the transaction that sets ``spec.finalizers``, or a response.

    A terminating namespace with no finalizers left is removed.
    """
    namespace: Namespace = found.value
    return prepare_validated_update(
        found, evolve(namespace, spec=evolve(namespace.spec, finalizers=finalizers))
    )
