"""Rules between the fields of a pod. Models ``pkg/apis/core/validation/validation.go``."""

from __future__ import annotations

import re
from collections.abc import Iterator, Mapping

from wavetank.model.api.causes import (
    DUPLICATE,
    FORBIDDEN,
    INVALID,
    NOT_FOUND,
    REQUIRED,
    Cause,
    join,
)
from wavetank.model.api.codec import decode, filled
from wavetank.model.api.container_validation import resource_is_good
from wavetank.model.api.defaults import pod_spec
from wavetank.model.api.json_mapping import NOTHING, Rest, freeze, thaw
from wavetank.model.api.label_validation import among
from wavetank.model.api.pod import PodSpec, PodTemplate
from wavetank.model.api.pod_requests import requests_of
from wavetank.model.api.pod_validation import template_is_good
from wavetank.model.api.quantity import NotAQuantity, canonical, parse_quantity
from wavetank.model.api.storage_validation import claim_template
from wavetank.model.api.struct_validation import MISSING, StructRule
from wavetank.model.api.untyped_fields import items_of, text_of, within
from wavetank.model.evolve import evolve

Causes = Iterator[Cause]


def with_claim_volumes(obj: Rest) -> Rest:
    """Give a StatefulSet's pod template the volumes that its claim templates add or replace."""
    spec = within(obj, "spec")
    if not spec.get("volumeClaimTemplates"):
        return obj
    names = [text_of(within(each, "metadata"), "name") for each in spec["volumeClaimTemplates"]]
    template, pod = within(spec, "template"), within(spec, "template", "spec")
    own = (each for _, each in items_of(pod, "volumes") if each.get("name") not in names)
    claims = freeze([{"name": name, "persistentVolumeClaim": {}} for name in names])
    template = template.set("spec", pod.set("volumes", (*own, *claims)))
    return obj.set("spec", spec.set("template", template))


def _containers(spec: Rest, path: str) -> Iterator[tuple[Rest, str]]:
    for key in ("containers", "initContainers"):
        yield from ((each, f"{path}.{key}[{number}]") for number, each in items_of(spec, key))


_ONLY_ON_LINUX = (
    *("appArmorProfile", "seLinuxOptions", "seccompProfile", "runAsUser", "runAsGroup", "fsGroup"),
    *("fsGroupChangePolicy", "sysctls", "supplementalGroups", "supplementalGroupsPolicy"),
    *("seLinuxChangePolicy", "capabilities", "readOnlyRootFilesystem", "privileged", "procMount"),
    "allowPrivilegeEscalation",
)
_NOT_ON = {"linux": ("windowsOptions",), "windows": _ONLY_ON_LINUX}
_POD_ON_LINUX = ("hostUsers", "hostPID", "hostIPC", "shareProcessNamespace", "resources")


def _spec(spec: Rest, path: str) -> Causes:
    system = text_of(within(spec, "os"), "name")
    for owner, at in ((spec, path), *_containers(spec, path)):
        context, at = within(owner, "securityContext"), f"{at}.securityContext"
        for key in filter(context.__contains__, _NOT_ON.get(system, ())):
            yield Cause(f"{at}.{key}", FORBIDDEN, f"cannot be set for a {system} pod")
        if context.get("procMount") == "Unmasked" and spec.get("hostUsers") is not False:
            yield Cause(f"{at}.procMount", INVALID, "hostUsers must be false to use Unmasked")
        if within(context, "windowsOptions").get("hostProcess") and not spec.get("hostNetwork"):
            yield Cause(f"{at}.windowsOptions.hostProcess", INVALID, "requires hostNetwork: true")
    for key in filter(spec.__contains__, _POD_ON_LINUX if system == "windows" else ()):
        yield Cause(f"{path}.{key}", FORBIDDEN, "cannot be set for a windows pod")
    for key in ("hostNetwork", "setHostnameAsFQDN") if "hostnameOverride" in spec else ():
        if spec.get(key):
            yield Cause(f"{path}.hostnameOverride", FORBIDDEN, f"may not be set with {key}: true")
    for number, sysctl in items_of(within(spec, "securityContext"), "sysctls"):
        for key, pattern in _SHARED_SYSCTLS.items():
            if spec.get(key) and re.match(pattern, text_of(sysctl, "name")):
                at = f"{path}.securityContext.sysctls[{number}].name"
                yield Cause(at, INVALID, f"may not be set with {key}: true")
    for container, at in _containers(spec, path):
        yield from _references(container, spec, at)
        if container.get("volumeDevices") and spec.get("hostUsers") is False:
            yield Cause(f"{at}.volumeDevices", FORBIDDEN, "may not be set with hostUsers: false")
    for number, container in items_of(spec, "containers"):
        if container.get("restartPolicyRules") and not container.get("restartPolicy"):
            at = f"{path}.containers[{number}].restartPolicy"
            yield Cause(at, REQUIRED, "must be set with restartPolicyRules")
    yield from _overhead(within(spec, "overhead"), f"{path}.overhead")
    if "resources" in spec:
        yield from _pod_resources(spec, f"{path}.resources")


_SHARED_SYSCTLS = {"hostNetwork": "net[./]", "hostIPC": "kernel[./](shm|msg|sem)|fs[./]mqueue[./]"}


def _references(container: Rest, spec: Rest, path: str) -> Causes:
    """Validate the container's references to the pod's volumes and resource claims."""
    volumes = {each.get("name"): each for _, each in items_of(spec, "volumes")}

    def volume(name: str, at: str, *types: str) -> Causes:
        if name not in volumes:
            yield Cause(at, NOT_FOUND, f"the pod has no volume {name!r}")
        elif not any(each in volumes[name] for each in types):
            yield Cause(at, INVALID, f"the volume {name!r} must be of type {' or '.join(types)}")

    for number, device in items_of(container, "volumeDevices"):
        at, name = f"{path}.volumeDevices[{number}]", text_of(device, "name")
        yield from volume(name, f"{at}.name", "persistentVolumeClaim", "ephemeral")
        for _, mount in items_of(container, "volumeMounts"):
            if mount.get("name") == name or mount.get("mountPath") == device.get("devicePath"):
                yield Cause(at, INVALID, "its name and path must not also be in volumeMounts")
    for number, variable in items_of(container, "env"):
        if name := text_of(within(variable, "valueFrom", "fileKeyRef"), "volumeName"):
            at = f"{path}.env[{number}].valueFrom.fileKeyRef.volumeName"
            yield from volume(name, at, "emptyDir")
    claims = [text_of(each, "name") for _, each in items_of(spec, "resourceClaims")]
    for number, claim in items_of(within(container, "resources"), "claims"):
        if (name := text_of(claim, "name")) and name not in claims:
            what = f"{name!r} is not in the pod's resourceClaims ({', '.join(claims) or 'none'})"
            yield Cause(f"{path}.resources.claims[{number}]", NOT_FOUND, what)


def _container(container: Rest, path: str) -> Causes:
    whole = [
        each for _, each in items_of(within(container, "resources"), "claims") if len(each) < 2
    ]
    for number, claim in items_of(within(container, "resources"), "claims"):
        if "request" in claim and claim.discard("request") in whole:
            yield Cause(f"{path}.resources.claims[{number}]", DUPLICATE, "the claim is given twice")
    for number, mount in items_of(container, "volumeMounts"):
        at, propagation = f"{path}.volumeMounts[{number}]", mount.get("mountPropagation", "None")
        is_privileged = within(container, "securityContext").get("privileged")
        if propagation == "Bidirectional" and not is_privileged:
            what = "Bidirectional is available only to privileged containers"
            yield Cause(f"{at}.mountPropagation", FORBIDDEN, what)
        is_recursive = mount.get("recursiveReadOnly") in ("Enabled", "IfPossible")
        if is_recursive and (not mount.get("readOnly") or propagation != "None"):
            what = "requires readOnly: true and no mountPropagation"
            yield Cause(f"{at}.recursiveReadOnly", FORBIDDEN, what)


def _whole_pages(amounts: Rest, path: str) -> Causes:
    for name in (each for each in amounts if each.startswith("hugepages-")):
        try:
            size = parse_quantity(name.removeprefix("hugepages-"))
        except NotAQuantity:
            size = 0
        if size <= 0 or parse_quantity(str(amounts[name])) % size:
            yield Cause(f"{path}[{name}]", INVALID, "must be a multiple of the page size")


def _overhead(amounts: Rest, path: str) -> Causes:
    yield from _whole_pages(amounts, path)
    for name, amount in amounts.items():
        if "/" in name and parse_quantity(str(amount), 1000) % 1000:
            yield Cause(f"{path}[{name}]", INVALID, f"{amount}: must be an integer")
    has_pages = any(name.startswith("hugepages-") for name in amounts)
    if has_pages and "cpu" not in amounts and "memory" not in amounts:
        yield Cause(path, FORBIDDEN, "HugePages require cpu or memory")


def _pod_resources(data: Rest, path: str) -> Causes:
    """Validate pod-level resources, which must cover those of the containers."""
    spec = decode(PodSpec, thaw(data))
    if spec.resources is None:
        return
    requests, limits = spec.resources.requests, spec.resources.limits
    for key, amounts in (("requests", requests), ("limits", limits)):
        for name, amount in amounts.items():
            yield from resource_is_good(name, amount, f"{path}.{key}[{name}]")
            if not name.startswith("hugepages-"):
                yield from among(name, ("cpu", "memory"), f"{path}.{key}[{name}]")
    written = (evolve(c, resources=evolve(c.resources, limits=NOTHING)) for c in spec.containers)
    needed = requests_of(PodSpec(tuple(written)))
    for name, amount in requests.items():
        if not needed.get(name, 0) <= amount <= limits.get(name, amount):
            what = "must be at least the sum of the containers' requests, and at most the limit"
            yield Cause(f"{path}.requests[{name}]", INVALID, what)
    for name, limit in limits.items():
        if any(each.limits.get(name, 0) > limit for each in spec.containers):
            yield Cause(f"{path}.limits[{name}]", INVALID, "must be at least each container's")


def _label_keys(term: Rest, path: str) -> Causes:
    """Validate ``matchLabelKeys`` and ``mismatchLabelKeys``. See also ``label_keys.py``."""
    for key in ("matchLabelKeys", "mismatchLabelKeys"):
        if term.get(key) and term.get("labelSelector") is None:
            yield Cause(f"{path}.{key}", FORBIDDEN, "must not be set without a labelSelector")
    for number, key in enumerate(term.get("matchLabelKeys") or ()):
        if key in (term.get("mismatchLabelKeys") or ()):
            what = f"{key!r} is also in mismatchLabelKeys"
            yield Cause(f"{path}.matchLabelKeys[{number}]", INVALID, what)


_APP_ARMOR = "container.apparmor.security.beta.kubernetes.io/"
_ANNOTATIONS = {
    "controller.kubernetes.io/pod-deletion-cost": (r"0|-[0-9]{1,10}|[1-9][0-9]{0,9}", "an integer"),
    "seccomp.security.alpha.kubernetes.io/pod": (
        "(runtime|docker)/default|unconfined|localhost/.*",
        "runtime/default, unconfined or localhost/PROFILE",
    ),
    _APP_ARMOR: (
        "|runtime/default|unconfined|localhost/.*",
        "runtime/default, unconfined or localhost/PROFILE",
    ),
}


def _annotations(pod: Rest, path: str) -> Causes:
    names = [each.get("name") for each, _ in _containers(within(pod, "spec"), "")]
    names += [each.get("name") for _, each in items_of(within(pod, "spec"), "ephemeralContainers")]
    for key, value in within(pod, "metadata", "annotations").items():
        at, is_profile = join(path, f"metadata.annotations[{key}]"), key.startswith(_APP_ARMOR)
        pattern, expected = _ANNOTATIONS.get(_APP_ARMOR if is_profile else key, ("", ""))
        if pattern and not re.fullmatch(pattern, value):
            yield Cause(at, INVALID, f"expected {expected}, found {value!r}")
        if is_profile and key.removeprefix(_APP_ARMOR) not in names:
            yield Cause(at, INVALID, "the pod has no such container")


def _app_armor(profile: Rest, path: str) -> Causes:
    if (profile.get("type") == "Localhost") != ("localhostProfile" in profile):
        what = "must be set if, and only if, type is Localhost"
        yield Cause(f"{path}.localhostProfile", INVALID, what)


def _divisor(selector: Rest, path: str) -> Causes:
    resource, divisor = text_of(selector, "resource"), canonical(selector.get("divisor", "0"))
    pattern = "0|1m?" if resource.endswith(".cpu") else "0|1([kMGTPE]|[KMGTPE]i)?"
    if not re.fullmatch(pattern, str(divisor)):
        what = f"expected 1m or 1 for cpu, or a unit like 1Mi for bytes, found {divisor}"
        yield Cause(f"{path}.divisor", INVALID, what)


def _projected(volume: Rest, path: str) -> Causes:
    seen = set()
    for _, source in items_of(volume, "sources"):
        for key in ("secret", "configMap", "downwardAPI"):
            for file in (
                text_of(each, "path") for _, each in items_of(within(source, key), "items")
            ):
                if file and file in seen:
                    yield Cause(path, INVALID, f"the path {file!r} is given twice")
                seen.add(file)


def _iscsi(source: Rest, path: str) -> Causes:
    has_chap = source.get("chapAuthDiscovery") or source.get("chapAuthSession")
    if has_chap and "secretRef" not in source:
        yield Cause(f"{path}.secretRef", REQUIRED, MISSING)


def _azure_disk(source: Rest, path: str) -> Causes:
    prefix = "/subscriptions/" if source.get("kind") == "Managed" else "https://"
    if not text_of(source, "diskURI").startswith(prefix):
        yield Cause(f"{path}.diskURI", INVALID, f"must start with {prefix} for this kind of disk")


def _stored_template(obj: Rest, path: str) -> Causes:
    template = decode(PodTemplate, thaw(within(obj, "template")))
    return template_is_good(filled(evolve(template, spec=pod_spec(template.spec))), "template")


def _amounts(resources: Rest, path: str) -> Causes:
    for key in ("limits", "requests"):
        yield from _whole_pages(within(resources, key), f"{path}.{key}")


RULES: Mapping[str, StructRule] = {
    "core/v1/AppArmorProfile": _app_armor,
    "core/v1/AzureDiskVolumeSource": _azure_disk,
    "core/v1/Container": _container,
    "core/v1/ISCSIPersistentVolumeSource": _iscsi,
    "core/v1/ISCSIVolumeSource": _iscsi,
    "core/v1/PersistentVolumeClaimTemplate": claim_template,
    "core/v1/Pod": _annotations,
    "core/v1/PodAffinityTerm": _label_keys,
    "core/v1/PodSpec": _spec,
    "core/v1/PodTemplate": _stored_template,
    "core/v1/PodTemplateSpec": _annotations,
    "core/v1/ProjectedVolumeSource": _projected,
    "core/v1/ResourceFieldSelector": _divisor,
    "core/v1/ResourceRequirements": _amounts,
    "core/v1/TopologySpreadConstraint": _label_keys,
    "node/v1/Overhead": lambda said, at: _overhead(within(said, "podFixed"), f"{at}.podFixed"),
}
