"""Removes a CustomResourceDefinition that has lost its last object during a back-off.

This is the retry of apiextensions-apiserver/pkg/controller/finalizer. The API server's handlers do
the rest of that controller's work (``apiserver/crd_lifecycle.py``), so this process starts only
when a definition has been terminating for long.
"""

from __future__ import annotations

from collections.abc import Iterable

from wavetank.model.api.custom_resources import CustomResourceDefinition
from wavetank.model.apiserver.crd_lifecycle import (
    is_left_for_retry,
    remaining_back_off,
    without_cleanup_finalizer,
)
from wavetank.model.apiserver.requests import Response
from wavetank.model.client.controller import controller
from wavetank.model.client.effects import Reconciled, Reconciling, try_again
from wavetank.model.client.view import View
from wavetank.model.semantic_types import Moment


def has_back_off(definitions: Iterable[CustomResourceDefinition], now: Moment) -> bool:
    """Return whether the controller could have work."""
    return any(is_left_for_retry(each) or remaining_back_off(each, now) for each in definitions)


def reconcile(view: View, key: str) -> Reconciling:
    """Drop the cleanup finalizer of an empty definition when its back-off ends."""
    definition = view.get(CustomResourceDefinition, key)
    if definition is None or not is_left_for_retry(definition):
        return None
    if seconds := remaining_back_off(definition, view.now):
        return Reconciled(seconds, "backing off")
    response: Response = yield view.update(without_cleanup_finalizer(definition, view.now))
    return None if response.ok or response.code == 404 else try_again(response.reason)


CRD_FINALIZER = controller("crd-finalizer", CustomResourceDefinition, reconcile)
