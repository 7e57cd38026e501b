"""Arguments of plugins, the filters that no recording has, and the snapshot that is kept."""

from pathlib import Path
from random import Random
from typing import Any

import pytest

from tests.checks.whatif.dumps import (
    HOST,
    ZONE,
    anti_affinity,
    app_selector,
    csi_node,
    decode_items,
    node,
    object_json,
    pods,
    with_disk,
    zone_spread,
)
from wavetank.core.errors import BadInput
from wavetank.invariants.kube.oracle.filters import find_unfit_reason
from wavetank.manifests.scheduler_config import read_scheduler_config
from wavetank.model.api.label_keys import with_label_keys_merged
from wavetank.model.api.meta import key_of
from wavetank.model.apiserver.watch_cache import CachedObject
from wavetank.model.client.index import InformerCache
from wavetank.model.client.view import View
from wavetank.model.scheduler.cache import build_cycle_snapshot
from wavetank.model.scheduler.memory import SchedulerMemory
from wavetank.model.scheduler.node_selection import num_feasible_nodes_to_find, select_node
from wavetank.model.scheduler.profile import DEFAULT_PROFILE, Profile, build_profile
from wavetank.model.scheduler.snapshot import snapshot_of_objects

TWO = node("n1"), node("n2", zone="b")


def chosen_node(*items: Any, profile: Profile = DEFAULT_PROFILE) -> str:
    """Where the one pod without a node goes."""
    objects = decode_items(*items)
    (pod,) = (each for each in objects if each.kind == "Pod" and not each.spec.node_name)
    return select_node(with_label_keys_merged(pod), snapshot_of_objects(objects), (), profile).node


def write_and_load_profile(folder: Path, profile: str) -> Profile:
    path = folder / "config.yaml"
    path.write_text(f"kind: KubeSchedulerConfiguration\nprofiles:\n- {profile}\n")
    return build_profile(read_scheduler_config(path).profiles[0])


FIT = "pluginConfig: [{name: NodeResourcesFit, args: {scoringStrategy: {type: %s}}}]"
SHAPE = "shape: [{utilization: 25, score: 1}, {utilization: 75, score: 9}]"
TERM = f"{{matchExpressions: [{{key: {ZONE}, operator: In, values: [a]}}]}}"
ADDED = f"requiredDuringSchedulingIgnoredDuringExecution: {{nodeSelectorTerms: [{TERM}]}}"


@pytest.mark.parametrize(
    ("profile", "where"),
    [
        ("{}", "n2"),
        (FIT % "MostAllocated, resources: [{name: cpu}]", "n1"),
        (FIT % f"RequestedToCapacityRatio, requestedToCapacityRatio: {{{SHAPE}}}", "n1"),
        ("plugins: {score: {disabled: [{name: '*'}]}}", "n1"),
        ("plugins: {score: {disabled: [{name: '*'}], enabled: [{name: NodeResourcesFit}]}}", "n2"),
        (f"pluginConfig: [{{name: NodeAffinity, args: {{addedAffinity: {{{ADDED}}}}}}}]", "n1"),
    ],
)
def test_profile_determines_the_chosen_node(profile: str, where: str, tmp_path: Path) -> None:
    assert (
        chosen_node(*TWO, *pods("web", "n1 -"), profile=write_and_load_profile(tmp_path, profile))
        == where
    )


@pytest.mark.parametrize(
    ("profile", "said"),
    [
        (FIT % "Fullest", "MostAllocated"),
        ("plugins: {score: {disabled: [{name: ImageLocalty}]}}", "did you mean"),
        ("plugins: {multiPoint: {disabled: [{name: '*'}]}}", "bind plugin is required"),
        ("plugins: 3", "does not match the KubeSchedulerConfiguration schema"),
    ],
)
def test_a_wrong_profile_is_refused(profile: str, said: str, tmp_path: Path) -> None:
    with pytest.raises(BadInput, match=rf"config.yaml: profiles\[0\]: .*{said}"):
        write_and_load_profile(tmp_path, profile)


def test_pods_of_one_controller_are_spread_by_default() -> None:
    there = (*TWO, *pods("web", "n1 n1 -", cpu=0.1), *pods("log", "n2"))
    assert chosen_node(*there) == "n1"
    assert (
        chosen_node(
            *there, object_json("ReplicaSet", "web", "apps", spec={"selector": app_selector("web")})
        )
        == "n2"
    )


@pytest.mark.parametrize(("least", "where"), [(2, "n1"), (3, "")])
def test_global_minimum_is_zero_below_min_domains(least: int, where: str) -> None:
    assert (
        chosen_node(*TWO, *pods("web", "n1 n2 -", **zone_spread("web", minDomains=least))) == where
    )


def test_volumes_count_against_the_limit_once() -> None:
    assert chosen_node(*TWO, csi_node("n1", 1), *with_disk("db", "n1 -")) == "n1"
    two = (*TWO, *with_disk("db", "n1"), *with_disk("log", "-"))
    assert (chosen_node(*two, csi_node("n1", 1)), chosen_node(*two, csi_node("n1", 2))) == (
        "",
        "n1",
    )
    assert chosen_node(*TWO, *with_disk("db", "n1 -", mode="ReadWriteOncePod")) == ""


@pytest.mark.parametrize(("only_reads", "where"), [(True, "n1"), (False, "")])
def test_a_disk_is_shared_by_readers(only_reads: bool, where: str) -> None:
    disk = {"name": "d", "gcePersistentDisk": {"pdName": "d", "readOnly": only_reads}}
    assert chosen_node(node("n1"), *pods("web", "n1 -", volumes=[disk])) == where


@pytest.mark.parametrize(
    ("term", "where"),
    [
        ({}, "n1"),
        ({"namespaceSelector": {}}, ""),
        ({"namespaceSelector": app_selector("shop")}, ""),
        ({"namespaceSelector": app_selector("bank")}, "n1"),
        ({"namespaces": ["shop"], "matchLabelKeys": ["app"]}, "n1"),
        ({"namespaces": ["shop"], "mismatchLabelKeys": ["app"]}, ""),
    ],
)
def test_affinity_term_selects_pods_by_labels_and_namespaces(term: Any, where: str) -> None:
    (there,) = pods("db", "n1")
    there["metadata"]["namespace"] = "shop"
    shop = object_json("Namespace", "shop", space="", metadata={"labels": {"app": "shop"}})
    assert (
        chosen_node(node("n1"), shop, there, *pods("web", "-", **anti_affinity("db", **term)))
        == where
    )


def test_feasible_nodes_to_find_is_a_percentage_in_large_clusters() -> None:
    assert [num_feasible_nodes_to_find(nodes, 0) for nodes in (150, 1000, 5000, 6000)] == [
        100,
        420,
        500,
        300,
    ]


@pytest.mark.slow
def test_cached_snapshot_matches_a_full_recount() -> None:
    """Nodes and pods come and go; the invariants' own filters count from nothing each time."""
    draw, names = Random(0), [f"n{n}" for n in range(7)]
    rules = {
        "db": anti_affinity("db"),
        "web": zone_spread("web"),
        "log": zone_spread("log", topologyKey=HOST, minDomains=4),
    }
    asked = decode_items(*(pods(app, "-", **rule)[0] for app, rule in rules.items()))
    every = decode_items(
        *(node(name, zone=draw.choice("abc")) for name in names),
        *(pod for app, rule in rules.items() for pod in pods(app, " ".join(names), **rule)),
    )
    caches = {"Pod": InformerCache(), "Node": InformerCache()}
    for obj in draw.choices(every, k=150):
        had, key = caches[obj.kind], key_of(obj)
        caches[obj.kind] = had.discard(key) if key in had else had.set(key, CachedObject(obj, 1))
        view, pod = View(tuple(caches), tuple(caches.values())), draw.choice(asked)
        kept = build_cycle_snapshot(view, SchedulerMemory())
        assert kept == snapshot_of_objects((*view.list("Node"), *view.list("Pod")))
        nodes = {info.name: info.node for info in kept.nodes}
        placed = [(each, each.spec.node_name) for each in view.list("Pod")]
        refused = {name for name in nodes if find_unfit_reason(pod, nodes[name], nodes, placed)}
        assert select_node(pod, kept).refusals.keys() == refused
