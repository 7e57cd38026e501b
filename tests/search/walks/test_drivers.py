"""The draw, canonical traces, the corpus, causes, and the drivers besides the random walk."""

from collections import Counter
from pathlib import Path
from random import Random

import pytest
from attrs import evolve

from wavetank.core.defects.bank import put_back
from wavetank.core.errors import BadInput
from wavetank.core.files.bundled_files import resolve_bundled
from wavetank.core.runs.run import Run, why_not_enabled
from wavetank.core.runs.shrink import shrink
from wavetank.core.runs.step_cache import StepCache
from wavetank.core.traces.saving import ProvisionalTraces, save_traces
from wavetank.core.traces.trace_file import read_trace
from wavetank.invariants.checker import Checker
from wavetank.model.assembled.kube import KUBE
from wavetank.model.assembled.raft import RAFT
from wavetank.model.cluster.config import example_node
from wavetank.model.cluster.failures import BreakWatch
from wavetank.model.cluster.process_actions import CatchUp, Relist
from wavetank.model.cluster.servers import CrashServer, RestartServer
from wavetank.model.cluster.users import AddNode
from wavetank.model.etcd.client_actions import Put, PutAll
from wavetank.model.raft.group.clocks import TimeOut
from wavetank.model.raft.group.links import Cut
from wavetank.model.raft.group.storage_actions import Sync
from wavetank.search.hunts.request import HuntRequest
from wavetank.search.walks.action_sampler import ActionSampler
from wavetank.search.walks.corpus import (
    assign_corpus,
    corpus_key,
    encode_actions,
    read_corpus,
    write_corpus,
)
from wavetank.search.walks.pool import RunPool
from wavetank.search.walks.random_walk import generate_episodes


def test_action_sampler_is_unbiased_and_reports_rejections() -> None:
    state = RAFT.step(RAFT.start(RAFT.config()), TimeOut(1)).state
    choice, random = (
        ActionSampler(RAFT, {"time_out": 4, "sync": 12, "deliver": 44}),
        Random(0).random,
    )
    draws = [choice.draw(state, random, 1000) for _ in range(1000)]
    assert Counter(action for (_, action), _ in draws)[Sync(1)] == pytest.approx(500, rel=0.1)
    assert sum(refusals for _, refusals in draws) == pytest.approx(9000, rel=0.1)  # 6 of 60 can be
    assert ActionSampler(RAFT, {"deliver": 1}).draw(state, random, float("inf"))[0] is None


def find_canonical_trace(defect: str, seed: int):
    order = HuntRequest.of(defect=defect)
    checker = Checker.of(order.model, [i for i in order.asked if i.name == order.defect.breaks[0]])
    with put_back(order.defect):
        runs = generate_episodes(order.model, order.config, checker, Random(seed))
        return shrink(next(run for run in runs if run.findings), canonical=True).run


@pytest.mark.slow
def test_same_cause_gives_the_same_minimal_trace() -> None:
    one, two = find_canonical_trace("R20", 0), find_canonical_trace("R20", 1)
    assert (one.actions, one.config) == (two.actions, two.config)
    assert (len(one.actions), one.config.members, dict(one.config.faults)) == (6, 2, {})


@pytest.mark.slow
def test_raft_group_shrinks_to_the_fewest_members() -> None:
    run = find_canonical_trace("R6", 0)
    assert (len(run.actions), run.config.members) == (4, 1)


def test_invalid_corpus_action_is_skipped() -> None:
    run = Run(RAFT, RAFT.config(), Checker.of(RAFT, ()))
    assert RunPool(Random(0)).follow(run, [Cut(1, 9), TimeOut(1)]).actions == [TimeOut(1)]


def test_common_prefix_steps_are_computed_once() -> None:
    known, start = StepCache(), Run(RAFT, RAFT.config(), Checker.of(RAFT, ()))
    one, two, other = runs = [Run.resume(start) for _ in range(3)]
    for run, member in zip(runs, (1, 1, 2), strict=True):
        for action in (TimeOut(member), TimeOut(3)):
            known.take(run, RAFT.rule_of(action), action)
    assert one.state is two.state != other.state
    assert one.actions == two.actions


def test_interim_traces_are_replaced_but_existing_ones_remain(tmp_path: Path) -> None:
    old, early, last = map(read_trace, sorted(resolve_bundled(Path("traces")).glob("raft-*"))[:3])
    save_traces([old], tmp_path)
    meanwhile = ProvisionalTraces(tmp_path)
    meanwhile.save(old)
    meanwhile.save(early)
    meanwhile.give_way_to([last])
    assert [read_trace(each) for each in sorted(tmp_path.iterdir())] == [old, last]


@pytest.mark.costly
def test_shrinking_removes_unneeded_servers_nodes_and_objects() -> None:
    order, process = HuntRequest.of(defect="B1"), "replicaset-controller"
    made = [CatchUp("deployment-controller"), CatchUp(process)]
    detour = [CrashServer("api-1"), RestartServer("api-1"), Relist(f"{process}/ReplicaSet")]
    with put_back(order.defect):
        run = Run(order.model, order.config, Checker.of(order.model, order.asked))
        assert run.follow([*made, *detour, CatchUp(process)])
        run = shrink(run, canonical=True).run
    assert run.actions == [*made, BreakWatch(f"{process}/Pod"), CatchUp(process)]
    assert (run.config.nodes, [obj.kind for obj in run.config.objects]) == ((), ["Deployment"])


@pytest.mark.slow
def test_findings_are_grouped_and_the_next_hunt_begins_with_them(tmp_path: Path) -> None:
    order = HuntRequest.of(
        defect="R25",
        invariant="raft_transfer_waits_for_transferee_to_catch_up",
        budget="9000",
        samples=3,
    )
    first = evolve(order, corpus={}).carry_out()
    assert len(first.causes) < sum(cause.times for cause in first.causes) == 3
    write_corpus(tmp_path, first.learned)
    again = evolve(order, seed=1, budget=evolve(order.budget, steps=1))
    assert not again.carry_out().traces
    assert evolve(again, corpus=read_corpus(tmp_path, "raft")).carry_out().traces
    (tmp_path / "raft-0.corpus").write_text("[")
    with pytest.raises(BadInput, match="not a file of a corpus"):
        read_corpus(tmp_path, "raft")


def test_a_deeply_nested_corpus_file_is_bad_input(tmp_path) -> None:
    (tmp_path / "raft-1.corpus").write_text("[" * 100_000)
    with pytest.raises(BadInput, match=r"raft-1\.corpus: not a file of a corpus"):
        read_corpus(tmp_path, "raft")


@pytest.mark.slow
@pytest.mark.parametrize("driver", ["explore", "machine"])
def test_every_driver_finds_the_same_trace(driver: str) -> None:
    (trace,) = HuntRequest.of(defect="R26", driver=driver, budget="5000").carry_out().traces
    assert (trace.driver, trace.actions) == (driver, (TimeOut(1),))


def test_kubelet_actions_are_skipped_if_its_node_is_not_added() -> None:
    start = KUBE.start(
        KUBE.config(spare_nodes=(example_node("n4", "zone-a"),), rare_user_operations=True)
    )
    later = KUBE.step(start, AddNode("n4")).state
    for action in KUBE.enabled(later):
        if why_not_enabled(KUBE, start, action) is None:
            assert "n4" not in repr(action)
    assert not Run(KUBE, start.config, Checker.of(KUBE, ())).try_step(CatchUp("kubelet-n4"))


@pytest.mark.slow
def test_shrinking_prefers_one_write_and_one_client() -> None:
    order = HuntRequest.of(defect="E5")
    trace = read_trace(next(Path("traces").glob("etcd-E5-*.json")))
    many = [PutAll("client 2", a.server) if isinstance(a, Put) else a for a in trace.actions]
    with put_back(order.defect):
        run = Run(order.model, order.config, Checker.of(order.model, order.asked))
        assert run.follow(many)
        assert Put("client 1", 1, "a") in shrink(run, canonical=True).run.actions


@pytest.mark.slow
def test_sequences_of_an_unknown_configuration_go_to_those_that_can_follow_them() -> None:
    configs = [evolve(RAFT.config(), members=count) for count in (3, 5)]
    small, large = (corpus_key(RAFT, each) for each in configs)
    own, old = (encode_actions(RAFT, [TimeOut(1), TimeOut(last)]) for last in (2, 5))
    corpus = {small: {"target": [own]}, large: {"target": [own]}, "raft-0": {"target": [old]}}
    assert assign_corpus(corpus, RAFT, configs) == {
        small: {"target": [own]},
        large: {"target": [own, old]},
    }
