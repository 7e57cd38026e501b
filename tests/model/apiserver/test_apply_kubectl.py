"""From ``kubectl apply`` to ``kubectl apply --server-side``: who owned what before."""

from __future__ import annotations

import json
from typing import Any

from tests.model.apiserver.applied import (
    CONFIG_MAP,
    EVENING,
    MORNING,
    NOON,
    applied,
    config_map,
    conflicts,
    owners,
)
from wavetank.model.apiserver.json_patch import json_patch
from wavetank.model.apiserver.last_applied import ANNOTATION
from wavetank.model.apiserver.managed_fields import track_update


def client_side(data: dict[str, str]) -> dict[str, Any]:
    """What ``kubectl apply`` creates: the object, with the configuration in an annotation."""
    text = json.dumps(config_map(data))
    obj = config_map(data, annotations={ANNOTATION: text})
    return track_update(None, obj, "kubectl-client-side-apply", CONFIG_MAP, MORNING)


def test_kubectl_may_go_on_from_the_server_side_where_it_applied_from_the_client_side() -> None:
    live = client_side({"a": "1", "b": "2"})
    config = config_map({"a": "new", "b": "2"})
    assert conflicts(live, config, "other").causes[0].field == ".data.a"
    after = applied(live, config, now=NOON)
    assert after["data"] == {"a": "new", "b": "2"}
    assert json.loads(after["metadata"]["annotations"][ANNOTATION]) == config
    assert applied(after, config, now=EVENING) == after


def test_what_others_changed_since_is_a_conflict_for_kubectl_too() -> None:
    live = client_side({"a": "1", "b": "2"})
    new = {**live, "data": {"a": "1", "b": "theirs"}}
    live = track_update(live, new, "curl", CONFIG_MAP, NOON)
    refused = conflicts(live, config_map({"a": "new", "b": "new"}), "kubectl")
    assert [each.field for each in refused.causes] == [".data.b"]


def test_kubectl_makes_its_old_managers_appliers() -> None:
    """After its first server-side apply it rewrites them with a JSON patch."""
    live = client_side({"a": "1", "b": "2"})
    (entry,) = live["metadata"]["managedFields"]
    value = [{**entry, "manager": "kubectl", "operation": "Apply"}]
    operation = {"op": "replace", "path": "/metadata/managedFields", "value": value}
    live = track_update(live, json_patch(live, [operation]), "kubectl", CONFIG_MAP, NOON)
    live = applied(live, config_map({"a": "new"}), now=EVENING)
    assert live["data"] == {"a": "new"} and list(owners(live)) == ["kubectl"]
