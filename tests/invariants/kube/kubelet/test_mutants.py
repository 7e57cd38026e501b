"""The kubelet invariants hold for the model's kubelet, and each detects a mutant."""

from __future__ import annotations

from collections.abc import Callable, Iterator
from typing import Any

import pytest

from wavetank.defects.bank import put_back
from wavetank.defects.defect import Defect, Replacement
from wavetank.extensions import invariants_for
from wavetank.invariants.checker import Checker
from wavetank.model.cluster.clock import PassUntilDue
from wavetank.model.cluster.users import Apply, DeletePod
from wavetank.model.cluster.work import CatchUp
from wavetank.model.evolve import evolve
from wavetank.model.kubelet import (
    containers,
    hooks,
    pressure,
    probes,
    probing,
    references,
    reporting,
    status,
    stopping,
)
from wavetank.model.machines.commands import KillPod
from wavetank.model.world import Action
from wavetank.model.worlds.kube import KUBE
from wavetank.runs.run import Run
from wavetank.variants.kubelet import VARIANTS

WISHES: dict[str, dict[int, Action]] = {
    "lives": {14: DeletePod("default/web"), 15: DeletePod("default/leak")},
    "endings": {3: DeletePod("default/other")},
    "needs": {2: Apply("ConfigMap default/site#2"), 5: DeletePod("default/db")},
    "shortages": {8: Apply("Pod default/asks"), 12: Apply("Pod default/light")},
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
    findings = run.findings or (run.settle() if world == "needs" else ())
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
        ("probes_are_heeded", "lives", probes.verdict, ready_at_once),
        ("no_turn_of_a_probe_is_slept_through", "lives", probing.until_probes_turn, lambda *_: []),
        ("what_should_run_is_started", "lives", containers.should_run_again, never),
        ("containers_are_started_in_their_turn", "lives", containers.should_run_again, always_true),
        ("containers_are_started_in_their_turn", "lives", containers.seconds_to_wait, no_seconds),
        ("containers_are_given_their_time_to_stop", "lives", hooks.hook_seconds, no_seconds),
        ("a_pods_status_is_what_there_is", "lives", status.phase_of, all_run),
        ("kubelets_write_what_has_changed", "lives", reporting.report, says_it_again),
        (
            "hooks_end_before_the_pod_is_told_to_stop",
            "needs",
            stopping.longest_pre_stop,
            no_seconds,
        ),
        ("deleted_pods_stop_in_time", "needs", stopping.terminate, nobody_stops_it),
        ("nothing_is_killed_before_its_time", "needs", stopping.terminate, killed_at_once),
        ("containers_start_with_what_they_need", "needs", references.read, nothing_missing),
        ("mounted_configuration_is_followed", "needs", references.follows, never),
        (
            "who_uses_most_beyond_its_request_goes_first",
            "shortages",
            pressure.next_to_evict,
            the_last,
        ),
        ("a_node_that_is_short_evicts", "shortages", pressure.next_to_evict, lambda _: None),
        ("a_node_says_what_it_is_short_of", "shortages", pressure.with_shortages, lambda n, *_: n),
        ("a_node_takes_what_it_has_room_for", "shortages", pressure.is_turned_away, never),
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
