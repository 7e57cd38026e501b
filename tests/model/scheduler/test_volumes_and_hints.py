"""What no recorded decision shows: the corners of the volume filters, and who is woken by what."""

from typing import Any

import pytest

from tests.checks.whatif.dumps import (
    ZONE,
    anti_affinity,
    csi_node,
    decode_items,
    node,
    object_json,
    pods,
    with_disk,
    zone_spread,
)
from tests.model.scheduler.test_profiles import chosen_node
from wavetank.model.api.meta import key_of
from wavetank.model.client.controller import WatchEvent
from wavetank.model.scheduler.node_selection import select_node
from wavetank.model.scheduler.profile import DEFAULT_PROFILE
from wavetank.model.scheduler.snapshot import snapshot_of_objects

N1 = node("n1")


def test_already_attached_volume_is_exempt_from_the_attach_limit() -> None:
    assert (
        chosen_node(N1, csi_node("n1", 1), *with_disk("log", "n1"), *with_disk("db", "n1 -"))
        == "n1"
    )


@pytest.mark.parametrize("reads", [True, False])
def test_a_reader_and_a_writer_share_no_disk(reads: bool) -> None:
    def disk(only_reads: bool) -> list[Any]:
        return [{"name": "d", "gcePersistentDisk": {"pdName": "d", "readOnly": only_reads}}]

    there = pods("db", "n1", volumes=disk(not reads))
    assert not chosen_node(N1, *there, *pods("web", "-", volumes=disk(reads)))


def test_pod_with_a_terminating_claim_is_unschedulable() -> None:
    pod, claim, volume = with_disk("db", "-")
    claim["metadata"]["deletionTimestamp"] = "2026-01-01T00:00:00Z"
    assert not chosen_node(N1, pod, claim, volume)


@pytest.mark.parametrize(
    ("labels", "where"),
    [
        ({ZONE: "b__a"}, "n1"),
        ({ZONE: "b"}, ""),
        ({"failure-domain.beta.kubernetes.io/zone": "a"}, "n1"),
        ({ZONE: "a", "topology.kubernetes.io/region": "r"}, ""),
    ],
)
def test_volume_topology_labels_restrict_the_node(labels: Any, where: str) -> None:
    pod, claim, volume = with_disk("db", "-")
    volume["metadata"]["labels"] = labels
    assert chosen_node(N1, pod, claim, volume) == where


def test_two_claims_need_two_free_volumes() -> None:
    how = {
        "provisioner": "kubernetes.io/no-provisioner",
        "volumeBindingMode": "WaitForFirstConsumer",
    }
    items, free = [N1, object_json("StorageClass", "local", "storage.k8s.io", space="", **how)], []
    for pod, claim, volume in (with_disk("db", "n1"), with_disk("log", "-")):
        del claim["status"], claim["spec"]["volumeName"]
        claim["spec"]["storageClassName"] = volume["spec"]["storageClassName"] = "local"
        items += [pod, claim]
        free.append(volume | {"status": {"phase": "Available"}})
    assert (chosen_node(*items, free[0]), chosen_node(*items, *free)) == ("", "n1")


TAINTED = N1 | {"spec": {"taints": [{"key": "k", "effect": "NoSchedule"}]}}
NEAR = {"affinity": {"podAffinity": anti_affinity("db")["affinity"]["podAntiAffinity"]}}
(DB,), (LARGE,) = pods("db", "n1"), pods("db", "n1", 4)
USER, CLAIM, VOLUME = with_disk("web", "-")


@pytest.mark.parametrize(
    ("others", "before", "after"),
    [
        (pods("web", "-"), TAINTED, N1),
        (pods("web", "-"), N1 | {"spec": {"unschedulable": True}}, N1),
        (pods("web", "-", nodeSelector={ZONE: "a"}), node("n1", zone="b"), N1),
        (pods("web", "-", 2), node("n1", 1), N1),
        ([*pods("web", "-"), N1], LARGE, DB),
        ([*pods("web", "-"), N1], LARGE, None),
        ([*pods("web", "-"), N1], LARGE, LARGE | {"status": {"phase": "Succeeded"}}),
        ([*pods("web", "-", **NEAR), N1], pods("db", "-")[0], DB),
        ([*pods("web", "-", **anti_affinity("db")), N1], DB, None),
        ([*pods("web", "- n1", **zone_spread("web")), N1], node("n2", 0, "b"), None),
        ([USER, VOLUME, N1], CLAIM | {"status": {}}, CLAIM),
    ],
)
def test_queueing_hint_fires_when_a_pod_becomes_schedulable(
    others: list[Any], before: Any, after: Any
) -> None:
    pod, *rest, was = decode_items(*others, before)
    now = decode_items(after) if after else ()
    refused = select_node(pod, snapshot_of_objects((*rest, was)))
    assert not refused.node and select_node(pod, snapshot_of_objects((*rest, *now))).node
    event = WatchEvent("MODIFIED" if now else "DELETED", was.kind, key_of(was), (*now, was)[0], was)
    assert any(DEFAULT_PROFILE.plugins[name].hint(pod, event) for name in refused.plugins)
