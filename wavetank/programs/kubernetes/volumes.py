"""What the real storage controllers need: CSI volumes only, under their unique names.

The model names an attached volume after its PersistentVolume, whatever its source. The real
attach/detach controller is therefore shown every volume as one of a single CSI driver.
"""

from __future__ import annotations

from collections.abc import Iterable
from typing import Any

from wavetank.model.api.json_mapping import FrozenJson, freeze, thaw
from wavetank.model.api.storage import PersistentVolume, StorageClass
from wavetank.model.api.volume_binding import NO_PROVISIONER
from wavetank.model.cluster.edits import ObjectPatch

_CSI_DRIVER = "volumes.wavetank.dev"
_UNIQUE_NAME_PREFIX = f"kubernetes.io/csi/{_CSI_DRIVER}^"
_RECLAIM_POLICY_FIELD = "persistentVolumeReclaimPolicy"
_MANAGED_ATTACH_ANNOTATION = "volumes.kubernetes.io/controller-managed-attach-detach"


def describe_in_tree_storage(objects: Iterable[Any], patches: Iterable[ObjectPatch] = ()) -> str:
    """Describe an object for which the real binder would run an in-tree plugin, or return "".

    Those plugins act outside the cluster: the one for hostPath deletes a folder of this machine.
    """
    may_change = any(_RECLAIM_POLICY_FIELD in str(each.body) for each in patches)
    for each in objects:
        if isinstance(each, StorageClass):
            is_in_tree = each.provisioner.startswith("kubernetes.io/")
            if is_in_tree and each.provisioner != NO_PROVISIONER:
                return f"StorageClass {each.metadata.name} has an in-tree provisioner"
        elif isinstance(each, PersistentVolume):
            policy = each.spec.rest.get(_RECLAIM_POLICY_FIELD)
            if policy in ("Delete", "Recycle") and "csi" not in each.spec.rest:
                return f"in-tree PersistentVolume {each.metadata.name} has the policy {policy}"
            if may_change and "csi" not in each.spec.rest:
                return f"a patch may get in-tree PersistentVolume {each.metadata.name} reclaimed"
    return ""


def convert_for_attach_detach(kind: str, obj: FrozenJson) -> FrozenJson:
    """Return an object as the real attach/detach controller sees it."""
    data = thaw(obj)
    metadata, spec, status = (data.setdefault(part, {}) for part in ("metadata", "spec", "status"))
    if kind == PersistentVolume.kind:
        kept = {k: spec[k] for k in ("accessModes", "capacity", "claimRef") if k in spec}
        data["spec"] = kept | {"csi": {"driver": _CSI_DRIVER, "volumeHandle": metadata["name"]}}
    elif kind == "Pod":
        spec["volumes"] = [e for e in spec.get("volumes") or () if "persistentVolumeClaim" in e]
    elif kind == "Node":
        metadata.setdefault("annotations", {})[_MANAGED_ATTACH_ANNOTATION] = "true"
        status["volumesInUse"] = [_UNIQUE_NAME_PREFIX + e for e in status.get("volumesInUse", ())]
        for each in status.get("volumesAttached", ()):
            each["name"] = _UNIQUE_NAME_PREFIX + each["name"]
    else:
        return obj
    return freeze(data)


def with_model_volume_names(body: str) -> str:
    """Return the body of a request with the model's name for each attached volume."""
    return body.replace(_UNIQUE_NAME_PREFIX, "")
