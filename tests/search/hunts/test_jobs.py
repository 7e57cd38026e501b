"""A hunt by several processes finds what the same tasks find one after the other."""

import json
import os
import signal
from collections.abc import Callable
from typing import Any

import pytest

from wavetank.cli.hunt_report import report_hunt
from wavetank.search.hunts import dask_pool, parallel
from wavetank.search.hunts.dask_pool import DaskPool
from wavetank.search.hunts.hunt import HuntProgress
from wavetank.search.hunts.parallel import (
    ParallelHunt,
    plan_task_round,
    run_parallel_hunt,
    run_task,
)
from wavetank.search.hunts.process_pool import ProcessPool
from wavetank.search.hunts.request import HuntRequest

WORDS = {"model": "raft", "defect": "R3", "seed": 7, "budget": "4000"}


@pytest.mark.costly
@pytest.mark.parametrize("jobs", ["1", "2"])
def test_task_result_is_independent_of_the_worker(wavetank: Callable[..., Any], jobs: str) -> None:
    (task,) = plan_task_round(ParallelHunt(HuntRequest.of(**WORDS), WORDS), 0, ())
    (found,) = run_task(task).traces
    done = wavetank(
        *("hunt", "--defect", "R3", "--seed", "7", "--steps", "4000"),
        *("--jobs", jobs, "--format=json", "--no-save"),
    )
    assert done.returncode == 1, done.stderr
    (reported,) = json.loads(done.stdout)["counterexamples"]
    assert reported["evidence"] == json.loads(found)["evidence"]
    assert reported["steps"] == len(json.loads(found)["actions"])


@pytest.mark.slow
def test_violated_invariant_is_skipped_in_the_next_round() -> None:
    (task,) = plan_task_round(
        ParallelHunt(HuntRequest.of(**WORDS), WORDS),
        0,
        ("raft_match_index_is_durable_on_follower",),
    )
    traces = run_task(task).traces
    assert "raft_match_index_is_durable_on_follower" not in {
        json.loads(each)["invariant"] for each in traces
    }


def test_tasks_share_the_steps_of_the_budget() -> None:
    whole = ParallelHunt(HuntRequest.of(**{**WORDS, "budget": "50000"}), WORDS)
    tasks = list(plan_task_round(whole, 0, ()))
    assert [task.words["budget"] for task in tasks] == ["20000", "20000", "10000"]
    assert len({task.words["seed"] for task in tasks}) == 3


@pytest.mark.costly
def test_finding_is_reported_before_its_task_ends() -> None:
    whole = ParallelHunt(HuntRequest.of(**WORDS), WORDS, findings_max=9)

    def interrupt(now: HuntProgress) -> None:
        if now.found is not None and not steps:
            steps.append(now.steps)
            raise KeyboardInterrupt

    class Mute(ProcessPool):
        def stop(self) -> Any:
            return ()

    steps: list[int] = []
    assert run_parallel_hunt(Mute(1), whole, interrupt).traces
    assert steps == [0]


@pytest.mark.slow
def test_finding_is_reported_before_it_is_shrunk() -> None:
    reported: list[HuntProgress] = []
    (trace,) = HuntRequest.of(**WORDS).carry_out(1, reported.append).traces
    raw, shrunk = (each for each in reported if each.found is not None)
    assert (raw.is_raw, shrunk.is_raw, shrunk.found) == (True, False, trace)
    assert not any(each.doing.startswith("shrinking") for each in reported[: reported.index(raw)])


def test_a_hunt_without_a_run_is_undecided() -> None:
    class Idle(ProcessPool):
        def wait(self, seconds: float) -> None:
            return None

    words = {"budget": "0.01s"}
    assert (
        report_hunt(
            run_parallel_hunt(Idle(1), ParallelHunt(HuntRequest.of(**words), words)),
            None,
            as_json=False,
        )
        == 3
    )


@pytest.mark.costly
def test_a_dask_worker_that_is_killed_loses_nothing(monkeypatch: pytest.MonkeyPatch) -> None:
    distributed = pytest.importorskip("distributed")
    monkeypatch.setattr(parallel, "MAX_TASK_STEPS", 40)
    words = {
        "defect": "R26",
        "invariant": "raft_pre_vote_keeps_term_and_vote",
        "budget": "80",
        "samples": 99,
    }
    whole = ParallelHunt(HuntRequest.of(**words), words)
    alone = [run_task(task).result for task in plan_task_round(whole, 0, ())]
    with distributed.LocalCluster(
        n_workers=1,
        threads_per_worker=1,
        dashboard_address=None,
        scheduler_kwargs={"dashboard_address": "127.0.0.1:0"},
    ) as cluster:
        doomed = [cluster.workers[0].pid]

        def kill_one(now: HuntProgress) -> None:
            if now.steps and doomed:
                os.kill(doomed.pop(), signal.SIGKILL)

        result = run_parallel_hunt(DaskPool(cluster.scheduler_address), whole, kill_one)
    assert not doomed
    assert result.steps == sum(part.steps for part in alone)
    assert result.causes[0].times == sum(part.counts[0][1] for part in alone)


@pytest.mark.costly
@pytest.mark.parametrize(("stops", "reason"), [(False, "has no worker"), (True, "has stopped")])
def test_a_hunt_that_dask_cannot_run_is_undecided(monkeypatch, capsys, stops, reason) -> None:
    distributed = pytest.importorskip("distributed")
    monkeypatch.setattr(dask_pool, "MAX_SECONDS_WITHOUT_WORKERS", 60 if stops else 0)
    monkeypatch.setattr(dask_pool, "ANSWER_TIMEOUT_SECONDS", 3 if stops else 30)
    with distributed.LocalCluster(
        n_workers=0, dashboard_address=None, scheduler_kwargs={"dashboard_address": "127.0.0.1:0"}
    ) as cluster:
        pool = DaskPool(cluster.scheduler_address)

        def stop_scheduler(now: HuntProgress) -> None:
            if stops:
                cluster.close()

        result = run_parallel_hunt(
            pool, ParallelHunt(HuntRequest.of(**WORDS), WORDS), stop_scheduler
        )
    assert report_hunt(result, None, as_json=False) == 3
    assert reason in capsys.readouterr().out
