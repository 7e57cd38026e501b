"""The processes that look after ResourceClaims in a cluster whose scheduler is real.

The model's scheduler only counts devices, so nothing of ``pkg/controller/resourceclaim`` is
modelled. Its process has only the informers, through which the real controller gets its events.
"""

from __future__ import annotations

from wavetank.model.api.devices import CLAIM_KINDS, ResourceClaim
from wavetank.model.api.pod import Pod
from wavetank.model.client.controller import Controller, no_keys, reconcile_nothing
from wavetank.model.controllers.garbage_collector import new_garbage_collector
from wavetank.model.semantic_types import ProcessName

RESOURCE_CLAIM_CONTROLLER = Controller(
    name=ProcessName("resourceclaim-controller"),
    watches=(Pod.kind, *CLAIM_KINDS),
    reconcile=reconcile_nothing,
    keys=no_keys,
)

CLAIM_GARBAGE_COLLECTOR = new_garbage_collector(
    "claim-garbage-collector", (Pod.kind, ResourceClaim.kind)
)
"""Optional collector for the claims that were made for a pod from a template."""
