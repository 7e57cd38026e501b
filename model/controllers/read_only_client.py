"""Read-only client whose responses are checked against the API's GET and LIST guarantees.

It never writes, so it does not affect any other process. It runs only if the configuration lists it
in ``controllers``.
"""

from __future__ import annotations

from wavetank.model.api.meta import key_of
from wavetank.model.api.pod import Pod
from wavetank.model.apiserver.requests import Get, List, Response
from wavetank.model.client.controller import Controller
from wavetank.model.client.effects import Recall, Reconciled, Reconciling, Remember
from wavetank.model.client.view import View
from wavetank.model.program import program
from wavetank.model.semantic_types import ProcessName, Revision

PODS_QUEUE_KEY = "pods"
"""The only work queue key; it stands for all pods."""

RESYNC_PERIOD_SECONDS = 10
"""Resync period, in seconds."""


@program
def reconcile(view: View, key: str) -> Reconciling:
    """List pods with a consistent read, then issue one of the other reads, in rotation."""
    # Which of the four read variants is next, and the resourceVersion of the last list.
    variant_index, known_version = yield Recall()
    newest: Response = yield List(Pod.kind)
    if newest.ok:
        known_version = newest.resource_version
    yield _read_request_variants(view, known_version)[variant_index]
    yield Remember(((variant_index + 1) % 4, known_version))
    return Reconciled(RESYNC_PERIOD_SECONDS, f"listed Pods at resourceVersion {known_version}")


def _read_request_variants(view: View, known_version: Revision) -> tuple[Get | List, ...]:
    """Return the alternative read requests.

    ``known_version`` is a resourceVersion that has existed.
    """
    pods = view.list(Pod)
    return (
        Get(Pod.kind, key_of(pods[0]) if pods else "default/nobody"),
        List(Pod.kind, resource_version=0),
        List(Pod.kind, resource_version=known_version),
        List(Pod.kind, resource_version=known_version, exact=True),
    )


READ_ONLY_CLIENT = Controller(
    name=ProcessName("reader"),
    watches=(Pod.kind,),
    reconcile=reconcile,
    keys=lambda view, event: (PODS_QUEUE_KEY,),
    start=(0, 0),
    first_keys=(PODS_QUEUE_KEY,),
)
