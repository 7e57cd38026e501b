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
from wavetank.model.kubelet import containers, hooks, pressure, probes, references, status
from wavetank.model.kubelet import probe_manager as probing
from wavetank.model.kubelet import status_manager as reporting
from wavetank.model.kubelet import termination as stopping
from wavetank.model.machines.commands import KillPod

WISHES: dict[str, dict[int, Action]] = {
    "container_lifecycle": {14: DeletePod("default/web"), 15: DeletePod("default/leak")},
    "pod_completion": {3: DeletePod("default/other")},
    "missing_pod_dependencies": {2: Apply("ConfigMap default/site#2"), 5: DeletePod("default/db")},
    "node_pressure": {8: Apply("Pod default/asks"), 12: Apply("Pod default/light")},
}
"""What users do in each of the worlds, and after how many turns."""

TURNS = 20


def day_in(world: str, *names: str) -> set[str]:
    """Which invariants break in a world in which everybody does his work at once."""
    asked = [each for each in invariants_for(KUBE) if not names or each.name in names]
    run = Run(KUBE, VARIANTS[world], Checker.of(KUBE, asked))
    for action in _turns(run, WISHES[world]):
        if run.try_step(action) and run.findings:
            break
    findings = run.findings or (run.settle() if world == "missing_pod_dependencies" else ())
    return {finding.invariant.name for finding in findings}


def _turns(run: Run[Any], wishes: dict[int, Action]) -> Iterator[Action]:
    for turn in range(TURNS):
        yield from (wishes[turn],) if turn in wishes else ()
        yield from (CatchUp(name) for _ in range(2) for name in run.world.names)
        yield PassUntilDue()


@pytest.mark.parametrize("world", VARIANTS)
def test_kubelets_do_what_they_should(world: str) -> None:
    assert day_in(world) == set()


def never(*_: Any, **__: Any) -> bool:
    return False


def always_true(*_: Any, **__: Any) -> bool:
    return True


def no_seconds(*_: Any, **__: Any) -> int:
    return 0


def ready_at_once(*given: Any) -> Any:
    """Every probe has succeeded, and none turns again."""
    return evolve(_verdict(*given), ready=True, next_change=None)


def all_run(*_: Any) -> str:
    return "Running"


def says_it_again(pod: Any, sandbox: Any) -> Iterator[Any]:
    yield reporting.UpdateStatus(evolve(pod, status=status.reported_status(pod, sandbox)))
    return pod


def nobody_stops_it(view: Any, pod: Any, until: int) -> Iterator[Any]:
    yield from ()


def killed_at_once(view: Any, pod: Any, until: int) -> Iterator[Any]:
    yield KillPod(pod.metadata.uid)


def the_last(usages: Any) -> str | None:
    return max(usages, default=None)


def nothing_missing(wanted: Any, granted: Any) -> Iterator[Any]:
    yield from ()
    return references.Found()


_verdict = probes.verdict


@pytest.mark.parametrize(
    ("broken", "world", "original", "mistake"),
    [
        (
            "container_state_follows_probe_thresholds",
            "container_lifecycle",
            probes.verdict,
            ready_at_once,
        ),
        (
            "kubelet_syncs_by_next_probe_result",
            "container_lifecycle",
            probing.until_probes_turn,
            lambda *_: [],
        ),
        (
            "kubelet_starts_all_due_containers",
            "container_lifecycle",
            containers.should_run_again,
            never,
        ),
        (
            "kubelet_follows_init_order_and_restart_policy",
            "container_lifecycle",
            containers.should_run_again,
            always_true,
        ),
        (
            "kubelet_follows_init_order_and_restart_policy",
            "container_lifecycle",
            containers.seconds_to_wait,
            no_seconds,
        ),
        (
            "container_stop_order_is_prestop_sigterm_sigkill",
            "container_lifecycle",
            hooks.hook_seconds,
            no_seconds,
        ),
        ("pod_status_matches_containers", "container_lifecycle", status.phase_of, all_run),
        (
            "kubelet_skips_unchanged_status_write",
            "container_lifecycle",
            reporting.report,
            says_it_again,
        ),
        (
            "sigterm_waits_for_prestop_hook",
            "missing_pod_dependencies",
            stopping.longest_pre_stop,
            no_seconds,
        ),
        (
            "kubelet_stops_containers_by_grace_period_end",
            "missing_pod_dependencies",
            stopping.terminate,
            nobody_stops_it,
        ),
        (
            "kubelet_never_kills_before_grace_period_ends",
            "missing_pod_dependencies",
            stopping.terminate,
            killed_at_once,
        ),
        (
            "container_starts_only_with_image_config_and_volumes",
            "missing_pod_dependencies",
            references.read,
            nothing_missing,
        ),
        (
            "mounted_config_eventually_updates",
            "missing_pod_dependencies",
            references.follows,
            never,
        ),
        (
            "kubelet_evicts_by_pressure_ranking",
            "node_pressure",
            pressure.next_to_evict,
            the_last,
        ),
        (
            "kubelet_evicts_under_node_pressure",
            "node_pressure",
            pressure.next_to_evict,
            lambda _: None,
        ),
        (
            "node_pressure_condition_matches_pressure",
            "node_pressure",
            pressure.with_shortages,
            lambda n, *_: n,
        ),
        (
            "kubelet_admission_follows_node_pressure",
            "node_pressure",
            pressure.is_turned_away,
            never,
        ),
    ],
)
def test_each_is_broken_by_a_mistake(
    broken: str, world: str, original: Callable[..., Any], mistake: Callable[..., Any]
) -> None:
    assert broken in {each.name for each in invariants_for(KUBE)}
    place = f"{original.__module__}", original.__name__
    replaces = (Replacement(*place, mistake),)
    defect = Defect(
        id="X1", name="x", title="", source="", layer="kube", breaks=(broken,), replaces=replaces
    )
    with put_back(defect):
        assert day_in(world, broken) == {broken}
