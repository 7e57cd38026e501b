"""Generated storage: StorageClasses, PersistentVolumes, claims and attach limits."""

from __future__ import annotations

from collections.abc import Mapping

from wavetank.model.cluster.edits import ObjectPatch
from wavetank.search.generation.choices import Choices
from wavetank.search.generation.draft import Draft, Manifest, merged
from wavetank.search.generation.nodes import HOSTNAME, ZONE
from wavetank.search.generation.placement import expression

DRIVER = "disk.example.com"
CLASS = "standard"
"""The name of the StorageClass that :func:`add_storage` adds."""

_DEFAULT = "storageclass.kubernetes.io/is-default-class"


def _modes(*modes: str) -> Manifest:
    return {"spec": {"accessModes": modes}}


def _reachable_from(key: str, value: str) -> Manifest:
    terms = [expression(key, "In", value)]
    return {"spec": {"nodeAffinity": {"required": {"nodeSelectorTerms": terms}}}}


_SHARED_TRAITS: Mapping[str, Manifest] = {
    "many": _modes("ReadWriteMany"),
    "read-only": _modes("ReadOnlyMany"),
    "one pod": _modes("ReadWriteOncePod"),
    "both modes": _modes("ReadWriteOnce", "ReadWriteMany"),
    "block": {"spec": {"volumeMode": "Block"}},
    "no class": {"spec": {"storageClassName": ""}},
}

VOLUME_TRAITS: Mapping[str, Manifest] = {
    **_SHARED_TRAITS,
    "large": {"spec": {"capacity": {"storage": "2Gi"}}},
    "deleted on release": {"spec": {"persistentVolumeReclaimPolicy": "Delete"}},
    "on n1": _reachable_from(HOSTNAME, "n1"),
    "on n2": _reachable_from(HOSTNAME, "n2"),
    "in zone b": _reachable_from(ZONE, "zone-b"),
    "zone label": {"metadata": {"labels": {ZONE: "zone-b__zone-c"}}},
    "old zone label": {
        "metadata": {"labels": {"failure-domain.beta.kubernetes.io/zone": "zone-b"}}
    },
    "fast": {"metadata": {"labels": {"speed": "fast"}}},
    "other driver": {"spec": {"csi": {"driver": "other.example.com"}}},
    "reserved": {"spec": {"claimRef": {"namespace": "default", "name": "c1"}}},
    "released": {"spec": {"claimRef": {"namespace": "default", "name": "c1", "uid": "gone"}}},
    "held": {"metadata": {"finalizers": ["example.com/hold"]}},
}

CLAIM_TRAITS: Mapping[str, Manifest] = {
    **_SHARED_TRAITS,
    "large": {"spec": {"resources": {"requests": {"storage": "2Gi"}}}},
    "default class": {"spec": {"storageClassName": None}},
    "fast": {"spec": {"selector": {"matchLabels": {"speed": "fast"}}}},
    "names v1": {"spec": {"volumeName": "v1"}},
    "held": {"metadata": {"finalizers": ["example.com/hold"]}},
}


def _with_traits(choices: Choices, fields: Manifest, traits: Mapping[str, Manifest]) -> Manifest:
    """Return the fields, in half of all cases with a trait. A recipe may join several with "+"."""
    for name in filter(None, choices.pick("trait", *("",) * len(traits), *traits).split("+")):
        fields = merged(fields, traits[name])
    return fields


def add_storage(choices: Choices, draft: Draft, volumes: tuple[int, ...] = (0,)) -> None:
    """Add the StorageClass ``standard``, and the volumes ``v1`` and so on.

    ``volumes`` lists the options for their number. Without volumes, the class can provision.
    """
    choices = choices.within("storage")
    count = choices.pick("volumes", *volumes)
    is_manual = any(volumes) and choices.flag("manual", 3)
    in_zone_b = [{"matchLabelExpressions": [{"key": ZONE, "values": ["zone-b"]}]}]
    expands = any(volumes) and choices.flag("expands", 5)
    if expands:
        growth = ObjectPatch("PersistentVolumeClaim", "default/*", CLAIM_TRAITS["large"])
        draft.extend("patches", growth)
    draft.add(
        "StorageClass",
        CLASS,
        metadata={"annotations": {_DEFAULT: choices.pick("default", "true", "true", "false")}}
        if any(volumes)
        else {"annotations": {_DEFAULT: "true"}},
        provisioner="kubernetes.io/no-provisioner" if is_manual else DRIVER,
        volumeBindingMode="WaitForFirstConsumer" if choices.flag("waits") else "Immediate",
        allowVolumeExpansion=expands or None,
        reclaimPolicy=choices.pick("reclaimPolicy", "Delete", "Delete", "Retain"),
        allowedTopologies=in_zone_b if any(volumes) and choices.flag("zonal", 6) else None,
    )
    for name in (f"v{number + 1}" for number in range(count)):
        own = choices.within(name)
        spec = {
            "storageClassName": CLASS,
            "capacity": {"storage": "1Gi"},
            "accessModes": ("ReadWriteOnce",),
            "csi": {"driver": DRIVER, "volumeHandle": name},
        }
        fields = _with_traits(own, {"spec": spec}, VOLUME_TRAITS)
        draft.add("PersistentVolume", name, later=own.flag("later", 4), **fields)


def claim_spec() -> Manifest:
    """Return the spec of a plain claim of the class that :func:`add_storage` adds."""
    size = {"requests": {"storage": "1Gi"}}
    return {"storageClassName": CLASS, "accessModes": ("ReadWriteOnce",), "resources": size}


def add_claim(choices: Choices, draft: Draft, name: str) -> None:
    """Add a claim with any access mode, size, class or selector."""
    own = choices.within(name)
    fields = _with_traits(own, {"spec": claim_spec()}, CLAIM_TRAITS)
    draft.add("PersistentVolumeClaim", name, later=own.flag("later", 6), **fields)


def use_claim(draft: Draft, spec: Manifest, name: str = "data") -> None:
    """Give a pod spec a volume for this claim. If there is no such claim yet, add a plain one."""
    later = ((each["kind"], each["metadata"]["name"]) for each in draft.later)
    if ("PersistentVolumeClaim", name) not in later:
        draft.add("PersistentVolumeClaim", name, spec=claim_spec())
    volume = {"name": name, "persistentVolumeClaim": {"claimName": name}}
    spec["volumes"] = [*(spec.get("volumes") or ()), volume]


def add_attach_limits(choices: Choices, draft: Draft) -> None:
    """Sometimes limit the number of volumes that each node can attach."""
    if limit := choices.pick("attachLimit", 0, 0, 1, 1, 2):
        for name in (each["metadata"]["name"] for each in draft.nodes):
            driver = {"name": DRIVER, "nodeID": name, "allocatable": {"count": limit}}
            draft.add("CSINode", name, spec={"drivers": [driver]})
