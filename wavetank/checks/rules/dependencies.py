"""Checks for pod dependencies that the manifests lack: ConfigMaps, Secrets, keys and accounts.

An object that may already exist in the cluster is a warning, and all other simulations assume that
it exists. A contradiction within the manifests is a problem. An object that a Job or an operator is
configured to create is not missing.
"""

from __future__ import annotations

from collections.abc import Iterator
from difflib import get_close_matches
from typing import Any

from attrs import evolve

from wavetank.checks.experiment import Experiment, fair_rounds
from wavetank.checks.finding_types import FindingType
from wavetank.checks.findings import ManifestFinding, Severity
from wavetank.checks.locations import object_index
from wavetank.invariants.operations.object_intent import (
    workload_pods_are_created_and_scheduled,
    workload_pods_pass_admission,
)
from wavetank.invariants.statements import (
    Reason,
)
from wavetank.inventory.installation import HELM_HOOK
from wavetank.inventory.placeholders import (
    DEFAULT_STORAGE_CLASS,
    class_references,
    config_references,
)
from wavetank.inventory.runtime_objects import is_created_at_runtime
from wavetank.inventory.workloads import Workload, all_pod_sources, kind_and_key_of, pod_of
from wavetank.manifests import Manifests
from wavetank.model.api.account import ServiceAccount
from wavetank.model.api.meta import ObjectMeta
from wavetank.model.api.pod import Pod
from wavetank.model.api.storage import PersistentVolumeClaim
from wavetank.model.kubelet.references import Reference, in_volumes
from wavetank.model.same import once
from wavetank.support.errors import did_you_mean

MISSING_DEPENDENCY = FindingType(
    "missing-dependency",
    "Pod references a missing object",
    "a pod needs what is not there",
    is_blocking=True,
)
MISSING_KEY = FindingType(
    "missing-key",
    "Pod references a missing key",
    "a pod needs a key that is not there",
    is_blocking=True,
)
HOOK_DEADLOCK = FindingType(
    "helm-hook-deadlock",
    "Helm hook needs an object that is installed later",
    "an installation waits for its own hook",
    is_blocking=True,
)


def _dependencies_of(workload: Workload) -> Iterator[Reference]:
    space = workload.namespace
    pod = Pod(ObjectMeta(workload.name, space), workload.spec)
    yield from (each for each in config_references(pod) if not each.optional)
    yield from class_references(pod)
    account = pod.spec.rest.get("serviceAccountName") or "default"
    if account != "default":
        yield Reference(ServiceAccount.kind, f"{space}/{account}")
    templates = getattr(workload.template_of.spec, "volume_claim_templates", ())
    its_own = {(each.get("metadata") or {}).get("name") for each in templates}
    for volume in pod.spec.rest.get("volumes") or ():
        claim = volume.get("persistentVolumeClaim")
        if claim and volume.get("name") not in its_own:
            yield Reference(PersistentVolumeClaim.kind, f"{space}/{claim['claimName']}")


def check_dependencies(manifests: Manifests) -> Iterator[ManifestFinding]:
    """Yield findings for pods that cannot start with these manifests alone."""
    present: dict[str, Any] = {kind_and_key_of(obj): obj for obj in manifests.objects}
    for workload in all_pod_sources(manifests):
        status, is_dumped = workload.template_of.status, bool(workload.template_of.metadata.uid)
        if any(getattr(status, name, 0) for name in ("ready_replicas", "number_ready", "ready")):
            continue  # its pods have started, and a dump is rarely complete
        reported = set()
        is_awaited = workload.kind in ("Job", "Pod") and _is_pre_install_hook(workload.template_of)
        for each in dict.fromkeys(_dependencies_of(workload)):
            is_created_later = each.kind in ("Secret", "ConfigMap") and (
                (each.name not in present or not present[each.name].data)
                and is_created_at_runtime(manifests, each.kind, each.key.partition("/")[2])
            )
            if (
                is_created_later
                or each.name in reported
                or (is_dumped and not manifests.of_kind(each.kind))
            ):
                continue
            if each.name not in present:
                reported.add(each.name)
                missing = _report_missing(workload, each)
                misplaced = _as_misplaced(manifests, workload, each, missing)
                yield misplaced or _with_near_name(manifests, each, missing)
            elif is_awaited and not _is_pre_install_hook(present[each.name]):
                reported.add(each.name)
                yield _report_hook_dependency(workload, each)
            elif each.entries:
                yield from _check_keys(workload, each, present[each.name])


def workloads_without_claims(manifests: Manifests) -> set[str]:
    """Return the kind and key of each workload that is reported to lack a claim."""
    findings = check_dependencies(manifests)
    return {each.about for each in findings if each.blames == (PersistentVolumeClaim.kind,)}


@once
def _referenced(manifests: Manifests) -> set[str]:
    pods = (pod for pod in map(pod_of, manifests.objects) if pod is not None)
    optional = {each.name for pod in pods for each in config_references(pod)}
    return optional | {
        each.name for w in all_pod_sources(manifests) for each in _dependencies_of(w)
    }


def _as_misplaced(
    manifests: Manifests, workload: Workload, needed: Reference, finding: ManifestFinding
) -> ManifestFinding | None:
    """Name the object if the manifests have it, unused, in another namespace. Else return None.

    That is an error for an account or a claim. A controller may copy a Secret or a ConfigMap.
    """
    name, index = needed.key.rpartition("/")[2], object_index(manifests)
    for obj in manifests.of_kind(needed.kind):
        if obj.metadata.name != name or kind_and_key_of(obj) in _referenced(manifests):
            continue
        is_certain = all(map(index.has_known_namespace, (obj, workload.template_of)))
        is_copied = needed.kind in ("ConfigMap", "Secret") or obj.metadata.uid
        fix = f"put the {needed.kind} and the {workload.kind} in the same namespace"
        return evolve(
            finding,
            story=(
                f"the pods of {workload.title} cannot start without {needed.kind} {name} in "
                f"namespace {workload.namespace}, but it is in namespace {obj.metadata.namespace}",
            ),
            suggestion=fix if is_certain else f"pass the install namespace with -n, or {fix}",
            weight=Severity.WRONG if is_certain and not is_copied else finding.weight,
        )
    return None


def _with_near_name(
    manifests: Manifests, needed: Reference, finding: ManifestFinding
) -> ManifestFinding:
    """Name an object with a similar name that no pod uses. For a claim, that is an error."""
    space, _, name = needed.key.rpartition("/")
    unused = [
        obj.metadata.name
        for obj in manifests.of_kind(needed.kind)
        if obj.metadata.namespace == space and kind_and_key_of(obj) not in _referenced(manifests)
    ]
    is_claim = needed.kind == PersistentVolumeClaim.kind
    near = get_close_matches(name, unused, 1, 0.5 if is_claim else 0.85)
    if not near:
        # A cluster that is given with its nodes and its storage has no further claims.
        is_complete = is_claim and manifests.of_kind("Node") and manifests.of_kind(needed.kind)
        return evolve(finding, weight=Severity.WRONG) if is_complete else finding
    return evolve(
        finding,
        story=(f"{finding.story[0]}; did you mean {near[0]!r}, which no pod uses?",),
        suggestion=f"refer to {near[0]}, or {finding.suggestion}",
        weight=Severity.WRONG if is_claim else finding.weight,
    )


def _report_missing(workload: Workload, needed: Reference) -> ManifestFinding:
    kind, name, owner = needed.kind, needed.key.rpartition("/")[2], workload.template_of
    pod = Pod(ObjectMeta(workload.name, workload.namespace), workload.spec)
    is_data = kind in ("ConfigMap", "Secret")
    if is_data:
        experiment = Experiment(
            workload_pods_are_created_and_scheduled, (owner,), says=name, without=needed.name
        )
    elif kind == PersistentVolumeClaim.kind:
        experiment = Experiment(
            workload_pods_are_created_and_scheduled, (DEFAULT_STORAGE_CLASS, owner), says=name
        )
    else:
        usual = ServiceAccount(ObjectMeta("default", workload.namespace))
        own = workload.spec.rest.get("serviceAccountName") or "default"
        accounts = dict.fromkeys((usual, ServiceAccount(ObjectMeta(own, workload.namespace))))
        experiment = Experiment(
            workload_pods_pass_admission,
            (*accounts, owner),
            fair_rounds(2),
            name,
            {"warm_up": 0},
            needed.name,
        )
    return ManifestFinding(
        MISSING_DEPENDENCY,
        (
            f"the pods of {workload.title} cannot start without {kind} {name}, which is not in "
            "the manifests",
        ),
        f"add the {kind}" + (", or create it in the cluster before the install" if is_data else ""),
        Severity.WARNING,
        about=kind_and_key_of(owner),
        missing=needed.name,
        blames=("env",) if is_data and needed not in in_volumes(pod) else (kind,),
        experiment=experiment,
    )


def _is_pre_install_hook(obj: Any) -> bool:
    """Return whether Helm creates the object before the rest of its chart. False for a live
    object.
    """
    return "pre-install" in obj.metadata.annotations.get(HELM_HOOK, "") and not obj.metadata.uid


def _report_hook_dependency(workload: Workload, needed: Reference) -> ManifestFinding:
    return evolve(
        _report_missing(workload, needed),
        name=HOOK_DEADLOCK,
        story=(
            f"{workload.title} is a pre-install hook and needs {needed.name}, which Helm creates "
            "only after the hook completes",
        ),
        suggestion=f"make the {needed.kind} a pre-install hook too, with a lower hook-weight",
        weight=Severity.WRONG,
    )


def _check_keys(workload: Workload, needed: Reference, obj: Any) -> Iterator[ManifestFinding]:
    """Report missing keys. An object with no keys is only a warning: it may be filled in later."""
    keys = [*obj.data, *(obj.rest.get("binaryData") or ()), *(obj.rest.get("stringData") or ())]
    for key in needed.entries:
        if key not in keys:
            yield ManifestFinding(
                MISSING_KEY,
                (
                    f"the pods of {workload.title} cannot start: {obj.kind} {obj.metadata.name} "
                    f"has no key {key!r}{did_you_mean(key, keys)}",
                ),
                "add the key, or refer to an existing key",
                Severity.WRONG if keys else Severity.WARNING,
                about=kind_and_key_of(workload.template_of),
                subject=f"{needed.name}[{key}]",
                experiment=Experiment(
                    workload_pods_are_created_and_scheduled,
                    (obj, workload.template_of),
                    says=Reason.CONFIG_MISSING,
                ),
            )


FINDING_TYPES = (MISSING_DEPENDENCY, MISSING_KEY, HOOK_DEADLOCK)
STATIC_CHECKS = (check_dependencies,)
