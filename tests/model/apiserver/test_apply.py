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
    applied,
    config_map,
    conflicts,
    containers,
    deployment,
    owners,
)
from wavetank.model.apiserver.apply import apply
from wavetank.model.apiserver.managed_fields import track_update
from wavetank.model.apiserver.patch_errors import Unpatchable


def test_who_applies_owns_what_it_said() -> None:
    """The first example of the page "Server-Side Apply"."""
    obj = applied(None, config_map({"key": "some value"}, labels={"test-label": "test"}))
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


def test_an_update_takes_what_it_changes_and_applying_then_is_a_conflict() -> None:
    """The same page: the controller manager has changed ``data.key``."""
    config = config_map({"key": "some value"}, labels={"test-label": "test"})
    live = applied(None, config)
    new = {**live, "data": {"key": "new value"}}
    live = track_update(live, new, "kube-controller-manager", CONFIG_MAP, NOON)
    assert owners(live) == {
        "kubectl": {"f:metadata": {"f:labels": {"f:test-label": {}}}},
        "kube-controller-manager": {"f:data": {"f:key": {}}},
    }
    refused = conflicts(live, config, "kubectl")
    (cause,) = refused.causes
    who = 'conflict with "kube-controller-manager" using v1'
    assert (cause.field, cause.reason, cause.message) == (".data.key", "FieldManagerConflict", who)
    assert refused.message == f"Apply failed with 1 conflict: {who}: .data.key"
    assert (refused.code, refused.reason) == (409, "Conflict")
    forced = applied(live, config, force=True, now=EVENING)
    assert forced["data"] == {"key": "some value"}
    assert list(owners(forced)) == ["kubectl"]


def test_a_field_is_handed_over_to_an_autoscaler() -> None:
    """The same page: another manager owns the replicas for a while, until the scaler has them."""
    container = containers({"name": "nginx", "image": "nginx:1.14.2"})
    live = applied(None, deployment(replicas=3, **container))
    live = applied(live, deployment(replicas=3), "handover-to-hpa")
    live = applied(live, deployment(**container))
    assert live["spec"]["replicas"] == 3
    assert owners(live)["handover-to-hpa"] == {"f:spec": {"f:replicas": {}}}
    scaled = {**live, "spec": {**live["spec"], "replicas": 5}}
    live = track_update(live, scaled, "hpa", DEPLOYMENT, NOON, "scale")
    assert owners(live).keys() == {"kubectl", "hpa"}
    refused = conflicts(live, deployment(replicas=3), "kubectl")
    assert '"hpa" with subresource "scale" using apps/v1: .spec.replicas' in refused.message


def test_what_is_said_no_longer_goes_unless_somebody_else_owns_it() -> None:
    live = applied(None, config_map({"a": "1", "b": "2", "c": "3"}))
    live = applied(live, config_map({"b": "2"}), "other")
    live = applied(live, config_map({"c": "3"}), now=NOON)
    assert live["data"] == {"b": "2", "c": "3"}
    live = applied(live, config_map(None), now=EVENING)
    assert live["data"] == {"b": "2"}
    assert list(owners(live)) == ["other"]
    assert "data" not in applied(live, config_map(None), "other")


def test_items_of_lists_are_told_apart_by_their_keys() -> None:
    web = {"name": "web", "image": "w:1", "ports": [{"containerPort": 80}]}
    live = applied(None, deployment(**containers(web)))
    log = {"name": "log", "image": "l:1"}
    live = applied(live, deployment(**containers(log)), "sidecars")
    assert live["spec"]["template"]["spec"]["containers"] == [web, log]
    item = owners(live)["kubectl"]["f:spec"]["f:template"]["f:spec"]["f:containers"]
    port = {".": {}, "f:containerPort": {}}
    ports = {'k:{"containerPort":80,"protocol":"TCP"}': port}
    parts = {".": {}, "f:image": {}, "f:name": {}, "f:ports": ports}
    assert item == {'k:{"name":"web"}': parts}
    refused = conflicts(live, deployment(**containers({"name": "log", "image": "l:2"})), "kubectl")
    assert refused.causes[0].field == '.spec.template.spec.containers[name="log"].image'
    live = applied(live, deployment(replicas=1))
    assert live["spec"]["template"]["spec"]["containers"] == [log]


def test_applied_items_are_in_the_order_of_the_configuration_others_where_they_were() -> None:
    live = applied(None, deployment(**containers(*({"name": each} for each in "abc"))))
    live = applied(live, deployment(**containers({"name": "x"})), "other")
    live = applied(live, deployment(**containers(*({"name": each} for each in "cnab"))))
    names = [each["name"] for each in live["spec"]["template"]["spec"]["containers"]]
    assert "".join(names) == "cxnab"


def test_sets_have_an_owner_a_value_and_selectors_one_for_all() -> None:
    live = applied(None, config_map(None, finalizers=["a/x"]))
    live = applied(live, config_map(None, finalizers=["a/y"]), "other")
    assert live["metadata"]["finalizers"] == ["a/x", "a/y"]
    assert owners(live)["other"] == {"f:metadata": {"f:finalizers": {'v:"a/y"': {}}}}
    live = applied(None, deployment(selector={"matchLabels": {"a": "b"}}))
    assert owners(live) == {"kubectl": {"f:spec": {"f:selector": {}}}}
    refused = conflicts(live, deployment(selector={"matchLabels": {"c": "d"}}), "other")
    assert refused.message.endswith('conflict with "kubectl": .spec.selector')


def test_what_had_no_managers_belongs_to_before_first_apply() -> None:
    live = config_map({"key": "old"})
    refused = conflicts(live, config_map({"key": "new", "more": "x"}), "kubectl")
    assert refused.message.endswith('"before-first-apply" using v1: .data.key')
    obj = applied(live, config_map({"key": "old"}))
    assert owners(obj)["kubectl"] == {"f:data": {"f:key": {}}}
    assert owners(obj)["before-first-apply"] == {"f:data": {".": {}, "f:key": {}}}


def test_the_status_is_owned_by_its_subresource_only() -> None:
    ready = {"type": "Available", "status": "True"}
    config = {**deployment(replicas=1), "status": {"conditions": [ready]}}
    live = applied(None, config)
    assert list(owners(live)["kubectl"]) == ["f:spec"]
    live = applied(live, {**config, "spec": {"replicas": 7}}, subresource="status")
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
def test_what_is_no_configuration_is_refused(config: Any, code: int, why: str) -> None:
    live = applied(None, config_map({"a": "b"}))
    with pytest.raises(Unpatchable, match=why) as refused:
        apply(live, config, "kubectl", False, CONFIG_MAP, NOON)
    assert refused.value.code == code


def test_the_fields_of_a_claim_ref_are_owned_separately() -> None:
    """As in kube-apiserver 1.34, applying a reserved volume again keeps the binder's UID."""
    reserved = {"namespace": "default", "name": "c1"}
    kind = {"apiVersion": "v1", "kind": "PersistentVolume", "metadata": {"name": "v1"}}
    config = kind | {"spec": {"claimRef": reserved}}
    live = applied(None, config)
    assert owners(live)["kubectl"] == {"f:spec": {"f:claimRef": {"f:name": {}, "f:namespace": {}}}}
    bound = live | {"spec": {"claimRef": reserved | {"uid": "u"}}}
    live = track_update(live, bound, "binder", "core/v1/PersistentVolume", NOON)
    assert applied(live, config, force=True)["spec"] == bound["spec"]
