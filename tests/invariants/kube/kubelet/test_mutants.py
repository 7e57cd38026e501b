"""The kubelet invariants hold for the model's kubelet, and each detects a mutant."""

from __future__ import annotations

from collections.abc import Callable, Iterator
from typing import Any

import pytest

from wavetank.core.defects.bank import put_back
from wavetank.core.defects.defect import Defect, Replacement
from wavetank.core.extensions import invariants_for
from wavetank.core.runs.run import Run
from wavetank.core.variants.kubelet import VARIANTS
from wavetank.invariants.checker import Checker
from wavetank.model.assembled.kube import KUBE
from wavetank.model.cluster.clock import PassUntilDue
from wavetank.model.cluster.process_actions import CatchUp
from wavetank.model.cluster.users import Apply, DeletePod
from wavetank.model.evolve import evolve
from wavetank.model.interface import Action
from wavetank.model.kubelet import (
    containers,
    hooks,
    pressure,
    probe_manager,
    probes,
    references,
    status,
    status_manager,
    termination,
)
from wavetank.model.machines.commands import KillPod

pytestmark = pytest.mark.slow

USER_OPERATIONS: dict[str, dict[int, Action]] = {
    "container_lifecycle": {14: DeletePod("default/web"), 15: DeletePod("default/leak")},
    "pod_completion": {3: DeletePod("default/other")},
    "missing_pod_dependencies": {2: Apply("ConfigMap default/site#2"), 5: DeletePod("default/db")},
    "node_pressure": {8: Apply("Pod default/asks"), 12: Apply("Pod default/light")},
}
"""The user operations of each variant, by the number of turns before them."""

TURNS = 20


def violations_in_fair_run(variant: str, *names: str) -> set[str]:
    """Return the invariants that are violated under a fair schedule without delays."""
    asked = [each for each in invariants_for(KUBE) if not names or each.name in names]
    run = Run(KUBE, VARIANTS[variant], Checker.of(KUBE, asked))
    for action in _fair_actions(run, USER_OPERATIONS[variant]):
        if run.try_step(action) and run.findings:
            break
    findings = run.findings or (run.settle() if variant == "missing_pod_dependencies" else ())
    return {finding.invariant.name for finding in findings}


def _fair_actions(run: Run[Any], operations: dict[int, Action]) -> Iterator[Action]:
    for turn in range(TURNS):
        yield from (operations[turn],) if turn in operations else ()
        yield from (CatchUp(name) for _ in range(2) for name in run.state.names)
        yield PassUntilDue()


@pytest.mark.parametrize("variant", VARIANTS)
def test_unmodified_kubelet_violates_no_invariant(variant: str) -> None:
    assert violations_in_fair_run(variant) == set()


def always_false(*_: Any, **__: Any) -> bool:
    return False


def always_true(*_: Any, **__: Any) -> bool:
    return True


def zero_seconds(*_: Any, **__: Any) -> int:
    return 0


def always_ready_probe(*given: Any) -> Any:
    """Every probe has succeeded, and none turns again."""
    return evolve(_verdict(*given), ready=True, next_change=None)


def always_running_phase(*_: Any) -> str:
    return "Running"


def report_status_again(pod: Any, sandbox: Any) -> Iterator[Any]:
    yield status_manager.UpdateStatus(
        evolve(pod, status=status.generate_api_pod_status(pod, sandbox))
    )
    return pod


def skip_pod_termination(view: Any, pod: Any, until: int) -> Iterator[Any]:
    yield from ()


def kill_pod_immediately(view: Any, pod: Any, until: int) -> Iterator[Any]:
    yield KillPod(pod.metadata.uid)


def pick_last_pod(usages: Any) -> str | None:
    return max(usages, default=None)


def ignore_missing_references(wanted: Any, granted: Any) -> Iterator[Any]:
    yield from ()
    return references.ResolvedReferences()


_verdict = probes.evaluate_probes


@pytest.mark.parametrize(
    ("broken", "variant", "original", "mistake"),
    [
        (
            "container_state_follows_probe_thresholds",
            "container_lifecycle",
            probes.evaluate_probes,
            always_ready_probe,
        ),
        (
            "kubelet_syncs_by_next_probe_result",
            "container_lifecycle",
            probe_manager.seconds_until_probe_changes,
            lambda *_: [],
        ),
        (
            "kubelet_starts_all_due_containers",
            "container_lifecycle",
            containers.should_restart_container,
            always_false,
        ),
        (
            "kubelet_follows_init_order_and_restart_policy",
            "container_lifecycle",
            containers.should_restart_container,
            always_true,
        ),
        (
            "kubelet_follows_init_order_and_restart_policy",
            "container_lifecycle",
            containers.remaining_backoff_seconds,
            zero_seconds,
        ),
        (
            "container_stop_order_is_prestop_sigterm_sigkill",
            "container_lifecycle",
            hooks.hook_seconds,
            zero_seconds,
        ),
        (
            "pod_status_matches_containers",
            "container_lifecycle",
            status.compute_pod_phase,
            always_running_phase,
        ),
        (
            "kubelet_skips_unchanged_status_write",
            "container_lifecycle",
            status_manager.report_pod_status,
            report_status_again,
        ),
        (
            "sigterm_waits_for_prestop_hook",
            "missing_pod_dependencies",
            termination.max_pre_stop_seconds,
            zero_seconds,
        ),
        (
            "kubelet_stops_containers_by_grace_period_end",
            "missing_pod_dependencies",
            termination.terminate_deleted_pod,
            skip_pod_termination,
        ),
        (
            "kubelet_never_kills_before_grace_period_ends",
            "missing_pod_dependencies",
            termination.terminate_deleted_pod,
            kill_pod_immediately,
        ),
        (
            "container_starts_only_with_image_config_and_volumes",
            "missing_pod_dependencies",
            references.resolve_references,
            ignore_missing_references,
        ),
        (
            "mounted_config_eventually_updates",
            "missing_pod_dependencies",
            references.has_refreshable_volume,
            always_false,
        ),
        (
            "kubelet_evicts_by_pressure_ranking",
            "node_pressure",
            pressure.next_pod_to_evict,
            pick_last_pod,
        ),
        (
            "kubelet_evicts_under_node_pressure",
            "node_pressure",
            pressure.next_pod_to_evict,
            lambda _: None,
        ),
        (
            "node_pressure_condition_matches_pressure",
            "node_pressure",
            pressure.with_pressure_conditions,
            lambda n, *_: n,
        ),
        (
            "kubelet_admission_follows_node_pressure",
            "node_pressure",
            pressure.is_rejected_by_pressure,
            always_false,
        ),
    ],
)
def test_each_invariant_detects_its_mutant(
    broken: str, variant: str, original: Callable[..., Any], mistake: Callable[..., Any]
) -> None:
    assert broken in {each.name for each in invariants_for(KUBE)}
    place = f"{original.__module__}", original.__name__
    replaces = (Replacement(*place, mistake),)
    defect = Defect(
        id="X1", name="x", title="", source="", model="kube", breaks=(broken,), replaces=replaces
    )
    with put_back(defect):
        assert violations_in_fair_run(variant, broken) == {broken}
