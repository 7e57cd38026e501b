"""The cause of a real component's violation, by which a hunt distinguishes its findings."""

from __future__ import annotations

import dis
from types import FrameType

from attrs import evolve

from wavetank.invariants.applicability import components_checked_by
from wavetank.invariants.invariant import Kind
from wavetank.invariants.kube.oracle.devices import resource_claims_of
from wavetank.model.api.pod import Pod
from wavetank.model.cluster.cluster import ControlPlane
from wavetank.model.cluster.controller_registry import component_name_of
from wavetank.model.cluster.process_actions import Send
from wavetank.model.cluster.real_components import FailByItself, IssueRequest
from wavetank.model.controllers.resource_claims import RESOURCE_CLAIM_CONTROLLER
from wavetank.model.scheduler.scheduler import SCHEDULER_PROCESS_NAMES
from wavetank.programs.kubernetes.invariants import known_bug_of
from wavetank.programs.kubernetes.programs import SCHEDULER
from wavetank.programs.kubernetes.reenactment import process_of
from wavetank.programs.kubernetes.run import RealRun
from wavetank.search.causes import Cause, find_symptoms

_CLAIM_CLEANUPS = ("claim_reservation_ends_with_its_pod", "unused_claim_is_eventually_deallocated")


def alarm_cause(run: RealRun) -> Cause:
    """Return the component and first symptom of a run's violation, and its catalogued bug."""
    return evolve(unlabelled_cause(run), bug=known_bug_of(run))


def unlabelled_cause(run: RealRun) -> Cause:
    """Return the cause without its catalogued bug, which takes another replay to determine."""
    finding = run.findings[0]
    first = evolve(finding, evidence=finding.evidence[:1])
    (symptom,) = find_symptoms(first, run.model, run.config, run.actions, locate=_name_statement)
    function, _, rank = symptom.location.partition(".")
    if function == finding.invariant.name:
        symptom = symptom._replace(location=rank and f"case{rank}")
    component = responsible_component(run)
    return Cause(
        finding.invariant.name,
        symptom,
        component=SCHEDULER if component in SCHEDULER_PROCESS_NAMES else component,
        release=run.release.version,
    )


def responsible_component(run: RealRun) -> str:
    """Return the real component whose request or failure violated the invariant.

    If no single step did, it is the one that the invariant is about, or else the first.
    """
    invariant = run.findings[0].invariant
    real: tuple[str, ...] = run.config.real_components
    last = run.actions[-1] if run.actions and invariant.kind is not Kind.EVENTUALLY else None
    is_own_step = isinstance(last, Send | IssueRequest | FailByItself)
    process = process_of(last) if last is not None and is_own_step else None
    if process is not None and component_name_of(process) in real:
        return component_name_of(process)
    about = (
        (RESOURCE_CLAIM_CONTROLLER.name,)
        if _waits_for_claim_controller(invariant.name, run.state)
        else components_checked_by(invariant)
        or [f"{word}-controller" for word in invariant.name.split("_")]
    )
    # The garbage collector also runs under names such as "config-garbage-collector".
    return next((name for e in about for name in real if f"-{name}".endswith(f"-{e}")), real[0])


def _waits_for_claim_controller(invariant: str, plane: ControlPlane) -> bool:
    """Return whether a claim has yet to be created or released, which no scheduler does."""
    if invariant != "pod_with_free_devices_is_eventually_bound":
        return invariant in _CLAIM_CLEANUPS
    pending = (pod for pod in plane.objects(Pod) if not pod.spec.node_name)
    claims = (each for pod in pending for each in resource_claims_of(plane, pod))
    return any(claim is None and "resourceClaimTemplateName" in entry for entry, claim in claims)


def _name_statement(frame: FrameType, line: int) -> str:
    """Name a ``yield`` or ``assert`` by its function and rank, which outlast its line number."""
    code = frame.f_code
    lines = {
        each.positions.lineno
        for each in dis.get_instructions(code)
        if each.opname in ("YIELD_VALUE", "RAISE_VARARGS") and each.positions
    }
    function = code.co_qualname.partition(".<")[0].lstrip("_")
    rank = 1 + sum(each is not None and each < line for each in lines)
    return function if len(lines) < 2 else f"{function}.{rank}"
