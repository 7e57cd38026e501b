"""Seeds in YAML, their two-step branches, and how their runs end."""

from random import Random

import pytest

from wavetank.invariants.checker import Checker
from wavetank.invariants.invariant import Invariant, Kind
from wavetank.model.assembled.kube import KUBE
from wavetank.model.cluster.clock import PassTime
from wavetank.search.scenarios.search import ScenarioSearch
from wavetank.search.scenarios.seed_corpus import read_yaml_seeds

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


def write_and_read_seed(folder, text=TEXT):
    (folder / "pods.yaml").write_text(text)
    (seed,) = read_yaml_seeds(folder / "pods.yaml")
    return seed


def search_with(*invariants):
    return ScenarioSearch(Checker.of(KUBE, invariants), Random(0))


def nodes_by_pod(outcome):
    return {pod.metadata.name: pod.spec.node_name for pod in outcome.run.state.objects("Pod")}


def test_named_edits_apply_and_stop_ends_a_branch_at_once(tmp_path):
    seed = write_and_read_seed(tmp_path)
    assert seed.matches("pods/*")
    placed = map(nodes_by_pod, map(search_with().play, seed.expanded()))
    assert [*placed] == [{"a": "n1", "b": "n1"}, {"a": "n1"}, {"a": "", "b": ""}]


@pytest.mark.parametrize(("old", "new"), [("edit remove", "edit typo"), ("nodes:", "typo:")])
def test_an_unknown_name_is_an_error(tmp_path, old, new):
    with pytest.raises(ValueError, match=r"unknown \w+ 'typo'"):
        search_with().play(write_and_read_seed(tmp_path, TEXT.replace(old, new)))


@pytest.mark.slow
def test_two_step_branch_takes_its_extra_step_and_ends_like_the_trunk(tmp_path):
    search, kinds = search_with(), {}
    trunk = search.play(write_and_read_seed(tmp_path))
    for pattern, at, commands in search.two_steps():
        branch = search.play_branch(at, commands)
        assert nodes_by_pod(branch) == nodes_by_pod(trunk)
        kinds[pattern] = [each.kind() for each in branch.run.actions if each.kind() != "catch_up"]
    assert kinds["restart"].index("restart") < kinds["restart"].index("patch_object")
    assert kinds["downtime"].index("restart") > kinds["downtime"].index("patch_object")
    assert "untaint_node" in kinds["obstacle"]
    assert "become_ready pass_time become_ready" in " ".join(kinds["stagger"])


@pytest.mark.parametrize(("until", "fails"), [(15, True), (100, False)])
def test_idle_cluster_gets_full_recovery_if_time_alone_disturbs_it(tmp_path, until, fails):
    def is_early(plane):
        yield from ["too late"] if plane.clock > until else ()

    is_early.__module__ = "wavetank.invariants.kube"  # a user's invariant always gets a recovery
    early = Invariant("early", "kube", Kind.EVENTUALLY, "", is_early, "", within=3, lasting=2)
    run = search_with(early).play(write_and_read_seed(tmp_path)).run
    assert bool(run.findings) == fails
    assert (run.actions[-1] == PassTime(30)) != fails
