"""From ``kubectl apply`` to ``kubectl apply --server-side``: who owned what before."""

from __future__ import annotations

import json
from typing import Any

from tests.model.apiserver.applied import (
    CONFIG_MAP,
    EVENING,
    MORNING,
    NOON,
    apply_without_conflict,
    config_map,
    conflicts,
    fields_by_manager,
)
from wavetank.model.apiserver.json_patch import apply_json_patch
from wavetank.model.apiserver.last_applied import LAST_APPLIED_ANNOTATION
from wavetank.model.apiserver.managed_fields import track_update


def client_side_applied(data: dict[str, str]) -> dict[str, Any]:
    """What ``kubectl apply`` creates: the object, with the configuration in an annotation."""
    text = json.dumps(config_map(data))
    obj = config_map(data, annotations={LAST_APPLIED_ANNOTATION: text})
    return track_update(None, obj, "kubectl-client-side-apply", CONFIG_MAP, MORNING)


def test_kubectl_upgrades_from_client_side_to_server_side_apply() -> None:
    live = client_side_applied({"a": "1", "b": "2"})
    config = config_map({"a": "new", "b": "2"})
    assert conflicts(live, config, "other").causes[0].field == ".data.a"
    after = apply_without_conflict(live, config, now=NOON)
    assert after["data"] == {"a": "new", "b": "2"}
    assert json.loads(after["metadata"]["annotations"][LAST_APPLIED_ANNOTATION]) == config
    assert apply_without_conflict(after, config, now=EVENING) == after


def test_fields_changed_by_others_conflict_for_kubectl_too() -> None:
    live = client_side_applied({"a": "1", "b": "2"})
    new = {**live, "data": {"a": "1", "b": "theirs"}}
    live = track_update(live, new, "curl", CONFIG_MAP, NOON)
    refused = conflicts(live, config_map({"a": "new", "b": "new"}), "kubectl")
    assert [each.field for each in refused.causes] == [".data.b"]


def test_kubectl_migrates_its_old_managers_to_apply() -> None:
    """After its first server-side apply it rewrites them with a JSON patch."""
    live = client_side_applied({"a": "1", "b": "2"})
    (entry,) = live["metadata"]["managedFields"]
    value = [{**entry, "manager": "kubectl", "operation": "Apply"}]
    operation = {"op": "replace", "path": "/metadata/managedFields", "value": value}
    live = track_update(live, apply_json_patch(live, [operation]), "kubectl", CONFIG_MAP, NOON)
    live = apply_without_conflict(live, config_map({"a": "new"}), now=EVENING)
    assert live["data"] == {"a": "new"} and list(fields_by_manager(live)) == ["kubectl"]
