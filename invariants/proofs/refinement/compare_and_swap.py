"""Maps each update of an API object to the system of ``proofs/compare_and_swap.py``.

The abstraction function takes the object's version from the store. The rest of the abstract state
is history that no guard reads, so it is not kept. Versions are renumbered in order, which preserves
every formula. That a controller derived its object from the version that it names is assumed here;
``evictions.py`` checks it for the disruption controller.
"""

from __future__ import annotations

from wavetank.invariants.kube.oracle.names import KUBELET_PREFIX
from wavetank.invariants.proofs.compare_and_swap import cas
from wavetank.invariants.proofs.language.interpreter import Execution, NotAStep
from wavetank.invariants.proofs.refinement.mapping import NotCovered, Refinement
from wavetank.model.api.kinds import store_key
from wavetank.model.apiserver.requests import Update, UpdateStatus
from wavetank.model.cluster.cluster import CLIENTS_PROCESS, KUBECTL, ControlPlane
from wavetank.model.cluster.observed import ApiEvent

UNCONDITIONAL_WRITERS = (KUBECTL, CLIENTS_PROCESS, KUBELET_PREFIX)
"""The processes that may omit the resourceVersion. For any other, that is a refinement failure."""


def start_refinement(plane: ControlPlane) -> str:
    """Return the initial state, or raise ``NotCovered`` if etcd can be restored."""
    if not plane.faults.is_spent("restore etcd"):
        raise NotCovered("a restore of etcd can reuse versions")
    return ""


def refine_step(gap: str, before: ControlPlane, seen: ApiEvent, after: ControlPlane) -> str:
    """Check that the write ``seen`` is an abstract ``update`` step.

    Return the reason why the proof does not cover this write, or "" if it does. ``gap`` is that
    result for the previous write.
    """
    request = seen.request
    if seen.verb == "created":
        return ""
    if not isinstance(request, Update | UpdateStatus) or request.obj.kind != seen.kind:
        return "a write that the API server derives itself"
    if request.resource_version is None and seen.by.startswith(UNCONDITIONAL_WRITERS):
        return "an unconditional update by a user or a kubelet"
    stored = before.store.get(store_key(seen.kind, seen.key))
    if stored is None or stored.value != seen.before:
        return "several writes of one object in one step"
    base = request.resource_version or 0
    # Renumber the three versions from 0, in order.
    rank = sorted({stored.mod_revision, base, seen.resource_version}).index
    run = Execution.start(cas, Version=range(3), current=rank(stored.mod_revision))
    try:
        run.take("update", rank(base), rank(seen.resource_version))
    except NotAStep as error:
        raise NotAStep(
            f"{seen.sentence()} names version {request.resource_version}, and replaces version "
            f"{stored.mod_revision}: {error}"
        ) from None
    return ""


REFINEMENT = Refinement(start_refinement, refine_step, (ApiEvent,), lambda gap: str(gap))
