"""Seeds in YAML, their two-step branches, and how their runs end."""

from random import Random

import pytest

from wavetank.invariants.checker import Checker
from wavetank.invariants.invariant import Invariant, Kind
from wavetank.model.assembled.kube import KUBE
from wavetank.model.cluster.clock import PassTime
from wavetank.search.scenarios.search import ScenarioSearch
from wavetank.search.scenarios.seed_corpus import read_written

TEXT = """
.spec: &spec
  schedulingGates: [{name: wait}]
  containers: [{name: c, image: "web:1", readinessProbe: {tcpSocket: {port: 80}}}]
gated:
  nodes: [n1]
  objects:
    - {kind: Pod, metadata: {name: a}, spec: *spec}
    - {kind: Pod, metadata: {name: b}, spec: *spec}
  edits:
    open: {patch: Pod *, body: {spec: {schedulingGates: null}}}
    remove: {delete: Pod *, grace: 0, only: last}
  script: settle; edit open; settle
  branches: [edit remove, "1: edit open; stop"]
"""


def seed_in(folder, text=TEXT):
    (folder / "pods.yaml").write_text(text)
    (seed,) = read_written(folder / "pods.yaml")
    return seed


def search_with(*invariants):
    return ScenarioSearch(Checker.of(KUBE, invariants), Random(0))


def nodes_of(outcome):
    return {pod.metadata.name: pod.spec.node_name for pod in outcome.run.world.objects("Pod")}


def test_named_edits_apply_and_stop_ends_a_branch_at_once(tmp_path):
    seed = seed_in(tmp_path)
    assert seed.matches("pods/*")
    placed = map(nodes_of, map(search_with().play, seed.expanded()))
    assert [*placed] == [{"a": "n1", "b": "n1"}, {"a": "n1"}, {"a": "", "b": ""}]


@pytest.mark.parametrize(("old", "new"), [("edit remove", "edit typo"), ("nodes:", "typo:")])
def test_an_unknown_name_is_an_error(tmp_path, old, new):
    with pytest.raises(ValueError, match=r"unknown \w+ 'typo'"):
        search_with().play(seed_in(tmp_path, TEXT.replace(old, new)))


def test_each_two_step_branch_takes_its_extra_step_and_reaches_the_same_end(tmp_path):
    search, kinds = search_with(), {}
    trunk = search.play(seed_in(tmp_path))
    for pattern, at, commands in search.two_steps():
        branch = search.play_branch(at, commands)
        assert nodes_of(branch) == nodes_of(trunk)
        kinds[pattern] = [each.kind() for each in branch.run.actions if each.kind() != "catch_up"]
    assert kinds["restart"].index("restart") < kinds["restart"].index("patch_object")
    assert kinds["downtime"].index("restart") > kinds["downtime"].index("patch_object")
    assert "untaint_node" in kinds["obstacle"]
    assert "become_ready pass_time become_ready" in " ".join(kinds["stagger"])


@pytest.mark.parametrize(("until", "fails"), [(15, True), (100, False)])
def test_a_cluster_at_rest_recovers_in_full_if_time_alone_undoes_it(tmp_path, until, fails):
    def is_early(plane):
        yield from ["too late"] if plane.clock > until else ()

    is_early.__module__ = "wavetank.invariants.kube"  # a user's invariant always gets a recovery
    early = Invariant("early", "kube", Kind.EVENTUALLY, "", is_early, "", within=3, lasting=2)
    run = search_with(early).play(seed_in(tmp_path)).run
    assert bool(run.findings) == fails
    assert (run.actions[-1] == PassTime(30)) != fails
