"""Lets a JSON patch address the default tolerations, which a controller's pod has implicitly."""

from __future__ import annotations

from wavetank.model.api.json_mapping import thaw
from wavetank.model.api.object_codec import encode_object
from wavetank.model.apiserver.admission.tolerations import missing_tolerations
from wavetank.model.apiserver.shown_objects import as_shown
from wavetank.model.cluster.cluster import ControlPlane
from wavetank.model.cluster.edits import ObjectPatch
from wavetank.model.evolve import evolve

_PATH = "/spec/tolerations"


def with_shown_tolerations(plane: ControlPlane, edit: ObjectPatch) -> ObjectPatch:
    """Begin a patch of a pod's single tolerations by storing the list that a query shows."""
    if edit.kind != "Pod" or edit.type != "json" or not edit.mentions(f"{_PATH}/"):
        return edit
    pod = plane.stored_object(edit.kind, edit.name)
    if pod is None or not missing_tolerations(pod):
        return edit
    shown = encode_object(as_shown(pod))["spec"]["tolerations"]
    return evolve(edit, body=[{"op": "add", "path": _PATH, "value": shown}, *thaw(edit.body)])
