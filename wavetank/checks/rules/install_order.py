"""Checks for installations that wait for themselves.

Helm and Argo CD create objects in phases, and wait for each phase to be ready. A pod that needs an
object of a later phase never starts. Neither do pods whose init containers wait for each other.
Phases order one release only: the others are already running.
"""

from __future__ import annotations

import re
from collections.abc import Iterator
from difflib import get_close_matches
from operator import attrgetter
from typing import Any, NamedTuple

from attrs import evolve

from wavetank.checks.assumptions import Assumption
from wavetank.checks.call_graph import called_service
from wavetank.checks.findings import ManifestFinding
from wavetank.checks.rules.dependencies import dependencies_of, report_missing_dependency
from wavetank.core.algorithms.relations import shortest_cycle
from wavetank.engine.acceptance.finding_ids import FindingType, Severity
from wavetank.manifests import Manifests
from wavetank.manifests.helm_order import ARGO_WAVE, hook_position, hook_weight
from wavetank.manifests.inventory.addresses import split_commands
from wavetank.manifests.inventory.calls import (
    NetworkCall,
    all_calls,
    expanded_command_line,
    is_blocking_wait_script,
)
from wavetank.manifests.inventory.container_settings import image_name_of, pod_spec_path
from wavetank.manifests.inventory.generated_secrets import generated_secrets
from wavetank.manifests.inventory.initial_objects import HELM_HOOK
from wavetank.manifests.inventory.runtime_objects import jobs_that_may_create
from wavetank.manifests.inventory.workloads import (
    Workload,
    all_pod_sources,
    kind_and_key_of,
    selected_workloads,
)
from wavetank.manifests.releases import annotations_of, release_index_of
from wavetank.manifests.resource import Resource
from wavetank.model.kubelet.references import ConfigReference

INSTALL_WAITS_FOR_HOOK = FindingType(
    "install-waits-for-hook", "Installation waits for a later phase", is_blocking=True
)
HELM_HOOK_DEADLOCK = FindingType(
    "helm-hook-deadlock",
    "Helm hook needs an object that is installed later",
    "an installation waits for its own hook",
    is_blocking=True,
)
INIT_CONTAINERS_DEADLOCK = FindingType(
    "init-containers-deadlock", "Init containers wait for each other", is_blocking=True
)
AWAITED_OBJECT_MISSING = FindingType(
    "awaited-object-missing", "Init container waits for a missing object", is_blocking=True
)

ARGO_HOOK = "argocd.argoproj.io/hook"
BEFORE, MAIN, AFTER = range(3)

AWAITED_KINDS = {
    "job": "Job",
    "job-wr": "Job",
    "job-we": "Job",
    "secret": "Secret",
    "svc": "Service",
    "configmap": "ConfigMap",
    "cm": "ConfigMap",
    "service": "Service",
    "deploy": "Deployment",
    "deployment": "Deployment",
    "statefulset": "StatefulSet",
    "sts": "StatefulSet",
}
"""The kinds that kubectl or k8s-wait-for can wait for, by their names on the command line."""


class InstallDependency(NamedTuple):
    """An object that a workload needs in order to start.

    - ``name``: the object's kind and key.
    - ``how``: the start of a sentence that ends with that name, such as "Job migrate waits for".
    - ``field_path``: where the workload's manifest states the dependency.
    - ``is_certain``: the pod cannot start without it. Otherwise the pod only has its address.
    - ``reference``: how the pod spec refers to it, if it does.
    """

    workload: Workload
    name: str
    how: str
    field_path: str
    is_certain: bool = True
    reference: ConfigReference | None = None


def check_install_order(manifests: Manifests) -> Iterator[ManifestFinding]:
    """Yield findings for pods that wait for a later phase, a misspelt object or each other."""
    objects = {kind_and_key_of(each): each for each in manifests.objects}
    awaited = list(_awaited_objects(manifests))
    late: dict[str, list[ManifestFinding]] = {}
    for dependency in (*_referenced_objects(manifests), *awaited, *_called_objects(manifests)):
        sources = (
            [objects[dependency.name]]
            if dependency.name in objects
            else _creators_of_missing_object(manifests, dependency.name)
        )
        if sources and all(
            _is_applied_after_workload(manifests, each, dependency.workload) for each in sources
        ):
            late.setdefault(dependency.workload.title, []).append(
                _report_late_dependency(manifests, dependency, sources[0])
            )
    for findings in late.values():
        first = min(findings, key=lambda each: each.weight.rank)
        also_needed = sorted({each.subject for each in findings} - {first.subject})
        remark = (f"it also needs {', '.join(also_needed)}",) if also_needed else ()
        yield evolve(first, story=(*first.story, *remark), triggers=[first.subject, *also_needed])
    for dependency in awaited:
        prefix, _, name = dependency.name.partition("/")
        names = [each.partition("/")[2] for each in objects if each.startswith(f"{prefix}/")]
        is_absent = dependency.name not in objects and not _creators_of_missing_object(
            manifests, dependency.name
        )
        if is_absent and (similar := get_close_matches(name, names, 1, 0.75)):
            explanation = f"{dependency.how} {dependency.name}, which is not in the manifests"
            yield _report_dependency(
                AWAITED_OBJECT_MISSING,
                dependency,
                explanation,
                f"did you mean {similar[0]}?",
                Severity.WARNING,
            )
    yield from _check_init_container_cycles(manifests, awaited)


def _report_dependency(
    kind: FindingType, dependency: InstallDependency, story: str, fix: str, weight: Severity
) -> ManifestFinding:
    object_name = dependency.workload.kind_and_key
    path = dependency.field_path
    return ManifestFinding(
        kind,
        (story,),
        fix,
        weight,
        about=object_name,
        field_path=path,
        subject=dependency.name,
        assumes=Assumption.CALLS.unless(dependency.is_certain),
        missing=dependency.name if kind is AWAITED_OBJECT_MISSING else "",
    )


def _awaited_objects(manifests: Manifests) -> Iterator[InstallDependency]:
    """Yield the objects that init containers wait for through the API."""
    for workload in all_pod_sources(manifests):
        for index, container in enumerate(workload.spec.init_containers):
            script = expanded_command_line(manifests, workload, container)
            if container.restart_policy == "Always" or not is_blocking_wait_script(
                container, script
            ):
                continue
            how = f"init container {container.name} of {workload.title} waits for"
            path = f"{pod_spec_path(workload)}.initContainers[{index}]"
            for argv in split_commands(script):
                text = " ".join(argv)
                is_waiter = "k8s-wait-for" in container.image
                if not is_waiter and not re.search(r"kubectl.* (wait|get|rollout) ", text):
                    continue
                namespace_flag = re.search(r" (?:-n|--namespace)[= ](\S+)", text)
                namespace = namespace_flag[1] if namespace_flag else workload.namespace
                for kind, name in re.findall(_KIND_AND_NAME_PATTERN, text):
                    if "for=delete" not in text:
                        yield InstallDependency(
                            workload, f"{AWAITED_KINDS[kind]} {namespace}/{name}", how, path
                        )


_KIND_AND_NAME_PATTERN = (
    rf"(?:^| )({'|'.join(AWAITED_KINDS)})s?(?:\.batch|\.apps)?[/ ]([a-z0-9][a-z0-9.-]*)(?= |$)"
)


def _called_objects(manifests: Manifests) -> Iterator[InstallDependency]:
    """Yield the Services that pods call, and their workloads."""
    for call in all_calls(manifests):
        service = called_service(manifests, call)
        is_called = call.blocks or (
            call.caller.kind == "Job" and (call.address.port or _is_database_call(call))
        )
        if (
            service is None
            or call.in_file
            or not is_called
            or _is_address_inherited(manifests, call)
        ):
            continue
        how = f"{call.caller.title} ({call.where}) {'waits for' if call.blocks else 'calls'}"
        serving = () if call.address.is_lookup else selected_workloads(manifests, service)
        for each in (service, *(w.template_of for w in serving if len(serving) == 1)):
            yield InstallDependency(
                call.caller, kind_and_key_of(each), how, call.field_path, call.blocks
            )


def _is_address_inherited(manifests: Manifests, call: NetworkCall) -> bool:
    """Return whether a Job has the address only because it shares its application's variables.

    It then has the application's image, its ConfigMap, or several of its addresses. Such a Job is
    usually a migration, which does call the database.
    """
    if call.blocks or _is_database_call(call):
        return False
    calls = all_calls(manifests)
    own = {(each.where, each.address) for each in calls if each.caller is call.caller}
    shared = [e for e in calls if (e.where, e.address) in own and "Job" not in e.caller.kind]
    return any(
        call.is_imported
        or image_name_of(each.container) == image_name_of(call.container)
        or sum(other.caller is each.caller for other in shared) > 1
        for each in shared
        if each.address == call.address
    )


def _is_database_call(call: NetworkCall) -> bool:
    return any(map(_DATABASE_NAME_PATTERN.search, (*call.names, call.address.host)))


_DATABASE_NAME_PATTERN = re.compile(
    r"(?i)sql|postgres|mongo|cassandra|clickhouse|database|db(?![a-z])|\bpg"
)


def _referenced_objects(manifests: Manifests) -> Iterator[InstallDependency]:
    for workload in all_pod_sources(manifests):
        how = f"{workload.title} cannot start without"
        path = pod_spec_path(workload)
        for each in dict.fromkeys(dependencies_of(workload)):
            yield InstallDependency(workload, each.name, how, path, reference=each)


def _creators_of_missing_object(manifests: Manifests, name: str) -> list[Any]:
    """Return the resources and Jobs that create a Secret or ConfigMap which the input lacks."""
    if not name.startswith(("Secret ", "ConfigMap ")):
        return []
    declared = [each.source for each in generated_secrets(manifests).get(name, ())]
    return declared or [each.template_of for each in jobs_that_may_create(manifests, name)]


def _install_phase_and_wave(manifests: Manifests, obj: Any) -> tuple[int, int] | None:
    """Return an object's phase and wave in a first installation, or None if it is in none.

    The phase is ``BEFORE``, ``MAIN`` or ``AFTER``. The wave is the Argo CD sync wave or the Helm
    hook weight.
    """
    annotations = annotations_of(obj)
    hooks = annotations.get(ARGO_HOOK) or annotations.get(HELM_HOOK, "")
    has_wave = _is_helm_hook(obj) or ARGO_WAVE in annotations
    is_argo = not _is_run_by_helm(manifests, obj)
    wave = hook_weight(obj, is_argo=is_argo) if has_wave else 0
    if is_argo:  # it does not distinguish a first sync from a later one
        hooks = hooks.replace("-upgrade", "-install")
    if re.search("pre-install|PreSync", hooks):
        return BEFORE, wave
    if re.search("post-install|PostSync", hooks):
        return AFTER, wave
    return (MAIN, wave) if hooks.strip() in ("", "Sync") else None


def precedes_in_install(manifests: Manifests, first: Any, second: Any) -> bool:
    """Return whether a first installation has both objects, and the first in an earlier step."""
    one = _install_phase_and_wave(manifests, first)
    other = _install_phase_and_wave(manifests, second)
    if one is None or other is None:
        return False
    if one == other and _is_run_by_helm(manifests, first) and _is_run_by_helm(manifests, second):
        return hook_position(first, is_argo=False) < hook_position(second, is_argo=False)
    return one < other


def _is_run_by_helm(manifests: Manifests, obj: Any) -> bool:
    """Return whether the object is a Helm hook that Flux installs, or has no sign of Argo CD."""
    release = release_index_of(manifests).of(obj)
    is_argo = release.startswith("Application") or ARGO_WAVE in annotations_of(obj)
    return _is_helm_hook(obj) and (release.startswith("HelmRelease ") or not is_argo)


def _is_helm_hook(obj: Any) -> bool:
    return HELM_HOOK in annotations_of(obj) and ARGO_HOOK not in annotations_of(obj)


def _hook_name(obj: Any, phase: str) -> str:
    """Return the type of a hook that runs in the phase ``pre`` or ``post`` of a first sync."""
    if not _is_helm_hook(obj):
        return f"{phase.title()}Sync"
    if f"{phase}-install" in annotations_of(obj)[HELM_HOOK]:
        return f"{phase}-install"
    return f"{phase}-upgrade (in Argo CD, {phase.title()}Sync)"


def _is_applied_after_workload(manifests: Manifests, source: Any, workload: Workload) -> bool:
    """Return whether an installer waits for the workload's pods before it applies the source."""
    waiter = workload.template_of
    has_pods = workload.kind != "CronJob" and (workload.replicas or workload.kind == "DaemonSet")
    is_awaited = workload.kind in ("Job", "Pod") if _is_helm_hook(waiter) else has_pods
    if not precedes_in_install(manifests, waiter, source) or waiter.metadata.uid or not is_awaited:
        return False
    releases = release_index_of(manifests)
    if releases.of(waiter).startswith("Kustomization "):
        return False  # Flux knows neither hooks nor waves
    if releases.of(waiter).startswith("HelmRelease "):
        annotation_keys = *annotations_of(waiter), *annotations_of(source)
        if HELM_HOOK not in annotation_keys:
            return False
    return not releases.are_separate(waiter, source)


def _report_late_dependency(
    manifests: Manifests, dependency: InstallDependency, source: Any
) -> ManifestFinding:
    waiter = dependency.workload.template_of
    is_certain = dependency.is_certain
    waiter_order = _install_phase_and_wave(manifests, waiter)
    source_order = _install_phase_and_wave(manifests, source)
    assert waiter_order is not None and source_order is not None
    name = source.title if isinstance(source, Resource) else kind_and_key_of(source)
    # Each order is a pair of phase and wave.
    has_weight = _is_helm_hook(source) and ARGO_WAVE not in annotations_of(source)
    if waiter_order[0] == source_order[0] and (has_weight or _is_run_by_helm(manifests, source)):
        why = f"has hook-weight {source_order[1]}, and is created only after this hook has finished"
        if waiter_order == source_order:
            why += " (Helm runs hooks of equal weight in the order of their names)"
        fix = f"give {name} a hook-weight below {waiter_order[1]}"
    elif waiter_order[0] == source_order[0]:
        why = (
            f"Argo CD creates only in sync wave {source_order[1]}, "
            f"after wave {waiter_order[1]} is healthy"
        )
        fix = f"give {name} a sync wave of {waiter_order[1]} or less"
    elif waiter_order[0] == BEFORE:
        why = f"is created only after this {_hook_name(waiter, 'pre')} hook has finished"
        fix = f"make {name} an earlier hook, or run {dependency.workload.title} later"
    else:
        is_helm = _is_helm_hook(source)
        hook = _hook_name(source, "post")
        tool = "helm --wait, Flux and Argo CD run" if hook == "post-install" else "Argo CD runs"
        why = f"{tool} as a {hook} hook, after the pods are ready"
        fix = f"make {name} an ordinary object or a pre-install hook"
        is_certain = is_certain and not is_helm
    consequence = (
        "waits for itself and never ends" if dependency.is_certain else "fails if the call is made"
    )
    needed = name if name == dependency.name else f"{dependency.name} from {name}"
    explanation = f"{dependency.how} {needed}, which {why}: a first installation {consequence}"
    kind = (
        HELM_HOOK_DEADLOCK
        if dependency.reference and _is_helm_hook(waiter)
        else INSTALL_WAITS_FOR_HOOK
    )
    finding = _report_dependency(
        kind, dependency, explanation, fix, Severity.WRONG if is_certain else Severity.WARNING
    )
    if dependency.reference is None:
        return finding
    return evolve(
        finding,
        experiment=report_missing_dependency(dependency.workload, dependency.reference).experiment,
    )


_CLIENT_COMMAND_PATTERN = re.compile(
    r"(\S*/)?(curl|wget|nc|nslookup|pg_isready|psql|mysql\w*|redis-cli|mongosh) "
)
"""Matches the programs that certainly connect to the address in their arguments."""


def _check_init_container_cycles(
    manifests: Manifests, awaited: list[InstallDependency]
) -> Iterator[ManifestFinding]:
    """Report each cycle of workloads whose init containers wait, unconditionally, for the next."""
    edges: dict[str, dict[str, InstallDependency]] = {}
    needs = [each for each in awaited if each.name.startswith(("Job", "Deployment", "Stateful"))]
    for call in filter(lambda each: each.blocks, all_calls(manifests)):
        service = called_service(manifests, call)
        script = expanded_command_line(manifests, call.caller, call.container)
        if service is None or re.search(r"\b(if|case|break|exit)\b|\|\||\[", script):
            continue
        serving = selected_workloads(manifests, service)
        spec = service.spec
        needs_no_pod = spec.cluster_ip != "None" or spec.publish_not_ready_addresses
        if len(serving) == 1 and not (call.address.is_lookup and needs_no_pod):
            how = f"{call.where} of {call.caller.title} waits for {call.address}, served by"
            name = kind_and_key_of(serving[0].template_of)
            is_certain = is_blocking_wait_script(call.container, script) or bool(
                _CLIENT_COMMAND_PATTERN.match(script)
            )
            needs.append(InstallDependency(call.caller, name, how, call.field_path, is_certain))
    for dependency in needs:
        edges.setdefault(kind_and_key_of(dependency.workload.template_of), {})[dependency.name] = (
            dependency
        )
    remaining = {name: [own[other] for other in sorted(own)] for name, own in edges.items()}
    for start in sorted(edges):
        if cycle := shortest_cycle(start, remaining, attrgetter("name")):
            explanation = "; ".join(f"{each.how} {each.name}" for each in cycle)
            fix = "remove one of the waits, and let the application retry"
            first = cycle[0]._replace(is_certain=all(each.is_certain for each in cycle))
            finding = _report_dependency(
                INIT_CONTAINERS_DEADLOCK,
                first,
                f"no pod ever starts: {explanation}",
                fix,
                Severity.WRONG,
            )
            yield evolve(finding, mentions=tuple(each.name for each in cycle[:-1]))
        del remaining[start]  # so that each cycle is found once


FINDING_TYPES = (
    INSTALL_WAITS_FOR_HOOK,
    HELM_HOOK_DEADLOCK,
    INIT_CONTAINERS_DEADLOCK,
    AWAITED_OBJECT_MISSING,
)
STATIC_CHECKS = (check_install_order,)
