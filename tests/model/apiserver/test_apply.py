"""Server-side apply: who owns a field, what an apply changes, when it is a conflict."""

from __future__ import annotations

from typing import Any

import pytest

from tests.model.apiserver.applied import (
    CONFIG_MAP,
    DEPLOYMENT,
    EVENING,
    MORNING,
    NOON,
    apply_without_conflict,
    config_map,
    conflicts,
    containers,
    deployment,
    fields_by_manager,
)
from wavetank.model.apiserver.apply import apply
from wavetank.model.apiserver.managed_fields import track_update
from wavetank.model.apiserver.patch_errors import Unpatchable


def test_applier_owns_the_fields_it_sets() -> None:
    """The first example of the page "Server-Side Apply"."""
    obj = apply_without_conflict(
        None, config_map({"key": "some value"}, labels={"test-label": "test"})
    )
    assert obj["metadata"]["managedFields"] == [
        {
            "manager": "kubectl",
            "operation": "Apply",
            "apiVersion": "v1",
            "time": MORNING,
            "fieldsType": "FieldsV1",
            "fieldsV1": {
                "f:data": {"f:key": {}},
                "f:metadata": {"f:labels": {"f:test-label": {}}},
            },
        }
    ]


def test_update_takes_ownership_and_a_later_apply_conflicts() -> None:
    """The same page: the controller manager has changed ``data.key``."""
    config = config_map({"key": "some value"}, labels={"test-label": "test"})
    live = apply_without_conflict(None, config)
    new = {**live, "data": {"key": "new value"}}
    live = track_update(live, new, "kube-controller-manager", CONFIG_MAP, NOON)
    assert fields_by_manager(live) == {
        "kubectl": {"f:metadata": {"f:labels": {"f:test-label": {}}}},
        "kube-controller-manager": {"f:data": {"f:key": {}}},
    }
    refused = conflicts(live, config, "kubectl")
    (cause,) = refused.causes
    who = 'conflict with "kube-controller-manager" using v1'
    assert (cause.field, cause.reason, cause.message) == (".data.key", "FieldManagerConflict", who)
    assert refused.message == f"Apply failed with 1 conflict: {who}: .data.key"
    assert (refused.code, refused.reason) == (409, "Conflict")
    forced = apply_without_conflict(live, config, force=True, now=EVENING)
    assert forced["data"] == {"key": "some value"}
    assert list(fields_by_manager(forced)) == ["kubectl"]


def test_a_field_is_handed_over_to_an_autoscaler() -> None:
    """The same page: another manager owns the replicas for a while, until the scaler has them."""
    container = containers({"name": "nginx", "image": "nginx:1.14.2"})
    live = apply_without_conflict(None, deployment(replicas=3, **container))
    live = apply_without_conflict(live, deployment(replicas=3), "handover-to-hpa")
    live = apply_without_conflict(live, deployment(**container))
    assert live["spec"]["replicas"] == 3
    assert fields_by_manager(live)["handover-to-hpa"] == {"f:spec": {"f:replicas": {}}}
    scaled = {**live, "spec": {**live["spec"], "replicas": 5}}
    live = track_update(live, scaled, "hpa", DEPLOYMENT, NOON, "scale")
    assert fields_by_manager(live).keys() == {"kubectl", "hpa"}
    refused = conflicts(live, deployment(replicas=3), "kubectl")
    assert '"hpa" with subresource "scale" using apps/v1: .spec.replicas' in refused.message


def test_omitted_field_is_removed_unless_another_manager_owns_it() -> None:
    live = apply_without_conflict(None, config_map({"a": "1", "b": "2", "c": "3"}))
    live = apply_without_conflict(live, config_map({"b": "2"}), "other")
    live = apply_without_conflict(live, config_map({"c": "3"}), now=NOON)
    assert live["data"] == {"b": "2", "c": "3"}
    live = apply_without_conflict(live, config_map(None), now=EVENING)
    assert live["data"] == {"b": "2"}
    assert list(fields_by_manager(live)) == ["other"]
    assert "data" not in apply_without_conflict(live, config_map(None), "other")


def test_list_items_are_identified_by_their_keys() -> None:
    web = {"name": "web", "image": "w:1", "ports": [{"containerPort": 80}]}
    live = apply_without_conflict(None, deployment(**containers(web)))
    log = {"name": "log", "image": "l:1"}
    live = apply_without_conflict(live, deployment(**containers(log)), "sidecars")
    assert live["spec"]["template"]["spec"]["containers"] == [web, log]
    item = fields_by_manager(live)["kubectl"]["f:spec"]["f:template"]["f:spec"]["f:containers"]
    port = {".": {}, "f:containerPort": {}}
    ports = {'k:{"containerPort":80,"protocol":"TCP"}': port}
    parts = {".": {}, "f:image": {}, "f:name": {}, "f:ports": ports}
    assert item == {'k:{"name":"web"}': parts}
    refused = conflicts(live, deployment(**containers({"name": "log", "image": "l:2"})), "kubectl")
    assert refused.causes[0].field == '.spec.template.spec.containers[name="log"].image'
    live = apply_without_conflict(live, deployment(replicas=1))
    assert live["spec"]["template"]["spec"]["containers"] == [log]


def test_applied_items_follow_config_order_and_others_stay_in_place() -> None:
    live = apply_without_conflict(
        None, deployment(**containers(*({"name": each} for each in "abc")))
    )
    live = apply_without_conflict(live, deployment(**containers({"name": "x"})), "other")
    live = apply_without_conflict(
        live, deployment(**containers(*({"name": each} for each in "cnab")))
    )
    names = [each["name"] for each in live["spec"]["template"]["spec"]["containers"]]
    assert "".join(names) == "cxnab"


def test_sets_are_owned_per_value_and_selectors_atomically() -> None:
    live = apply_without_conflict(None, config_map(None, finalizers=["a/x"]))
    live = apply_without_conflict(live, config_map(None, finalizers=["a/y"]), "other")
    assert live["metadata"]["finalizers"] == ["a/x", "a/y"]
    assert fields_by_manager(live)["other"] == {"f:metadata": {"f:finalizers": {'v:"a/y"': {}}}}
    live = apply_without_conflict(None, deployment(selector={"matchLabels": {"a": "b"}}))
    assert fields_by_manager(live) == {"kubectl": {"f:spec": {"f:selector": {}}}}
    refused = conflicts(live, deployment(selector={"matchLabels": {"c": "d"}}), "other")
    assert refused.message.endswith('conflict with "kubectl": .spec.selector')


def test_unmanaged_fields_belong_to_before_first_apply() -> None:
    live = config_map({"key": "old"})
    refused = conflicts(live, config_map({"key": "new", "more": "x"}), "kubectl")
    assert refused.message.endswith('"before-first-apply" using v1: .data.key')
    obj = apply_without_conflict(live, config_map({"key": "old"}))
    assert fields_by_manager(obj)["kubectl"] == {"f:data": {"f:key": {}}}
    assert fields_by_manager(obj)["before-first-apply"] == {"f:data": {".": {}, "f:key": {}}}


def test_the_status_is_owned_by_its_subresource_only() -> None:
    ready = {"type": "Available", "status": "True"}
    config = {**deployment(replicas=1), "status": {"conditions": [ready]}}
    live = apply_without_conflict(None, config)
    assert list(fields_by_manager(live)["kubectl"]) == ["f:spec"]
    live = apply_without_conflict(live, {**config, "spec": {"replicas": 7}}, subresource="status")
    entries = live["metadata"]["managedFields"]
    assert [each.get("subresource") for each in entries] == [None, "status"]
    assert [list(each["fieldsV1"]) for each in entries] == [["f:spec"], ["f:status"]]


@pytest.mark.parametrize(
    ("config", "code", "why"),
    [
        (config_map(None, managedFields=[]), 400, "metadata.managedFields must be nil"),
        ({**config_map(None), "apiVersion": "v2"}, 400, "Incorrect version specified in apply"),
        ({**config_map(None), "dada": {}}, 500, r"\.dada: field not declared in schema"),
        (config_map({"key": 1}), 500, r"\.data\.key: expected a string"),  # type: ignore[dict-item]
        ({**config_map(None), "metadata": []}, 500, r"\.metadata: expected an object"),
        (config_map(None, finalizers=["a/x", "a/x"]), 500, "duplicate entries for key"),
        (config_map(None, ownerReferences=[{}, {}]), 500, "duplicate entries for key"),
        ([], 400, "expected an object"),
    ],
)
def test_invalid_apply_configuration_is_rejected(config: Any, code: int, why: str) -> None:
    live = apply_without_conflict(None, config_map({"a": "b"}))
    with pytest.raises(Unpatchable, match=why) as refused:
        apply(live, config, "kubectl", False, CONFIG_MAP, NOON)
    assert refused.value.code == code


def test_the_fields_of_a_claim_ref_are_owned_separately() -> None:
    """As in kube-apiserver 1.34, applying a reserved volume again keeps the binder's UID."""
    reserved = {"namespace": "default", "name": "c1"}
    kind = {"apiVersion": "v1", "kind": "PersistentVolume", "metadata": {"name": "v1"}}
    config = kind | {"spec": {"claimRef": reserved}}
    live = apply_without_conflict(None, config)
    assert fields_by_manager(live)["kubectl"] == {
        "f:spec": {"f:claimRef": {"f:name": {}, "f:namespace": {}}}
    }
    bound = live | {"spec": {"claimRef": reserved | {"uid": "u"}}}
    live = track_update(live, bound, "binder", "core/v1/PersistentVolume", NOON)
    assert apply_without_conflict(live, config, force=True)["spec"] == bound["spec"]
