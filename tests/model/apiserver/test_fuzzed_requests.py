"""Whatever a client sends, it gets an answer: an object, or a Status that says why not."""

from __future__ import annotations

import json
from typing import Any

import pytest
from hypothesis import given, settings
from hypothesis import strategies as st

from wavetank.model.api.json_mapping import thaw
from wavetank.model.apiserver.http import HttpRequest
from wavetank.selftest.conformance.kubernetes.standalone_server import StandaloneApiServer

LABELS = {"app": "web"}
POD = {"containers": [{"name": "web", "image": "web:1", "ports": [{"containerPort": 80}]}]}
TEMPLATE = {"metadata": {"labels": LABELS}, "spec": POD}
OBJECTS: dict[str, dict[str, Any]] = {
    "/api/v1/namespaces/default/pods": POD,
    "/api/v1/namespaces/default/services": {"ports": [{"port": 80}], "selector": LABELS},
    "/apis/apps/v1/namespaces/default/deployments": {
        "selector": {"matchLabels": LABELS},
        "template": TEMPLATE,
    },
    "/apis/batch/v1/namespaces/default/jobs": {
        "template": {"spec": POD | {"restartPolicy": "Never"}}
    },
    "/apis/policy/v1/namespaces/default/poddisruptionbudgets": {
        "minAvailable": 1,
        "selector": {"matchLabels": LABELS},
    },
}
SCALARS = st.none() | st.booleans() | st.integers() | st.floats(allow_nan=False) | st.text()
ANYTHING = st.recursive(
    SCALARS,
    lambda inner: (
        st.lists(inner, max_size=3)
        | st.dictionaries(st.sampled_from(["name", "spec", "labels", "a"]), inner, max_size=3)
    ),
    max_leaves=6,
)


@st.composite
def mutated_json(draw: st.DrawFn, value: Any) -> Any:
    """The data with something else at one place."""
    if isinstance(value, dict) and value and draw(st.integers(0, 4)):
        key = draw(st.sampled_from(sorted(value)))
        return value | {key: draw(mutated_json(value[key]))}
    if isinstance(value, list) and value and draw(st.integers(0, 4)):
        return [draw(mutated_json(value[0])), *value[1:]]
    return draw(ANYTHING)


@pytest.mark.costly
@given(st.data())
@settings(max_examples=60, deadline=None)
def test_every_request_gets_a_response(data: st.DataObject) -> None:
    server = StandaloneApiServer()
    path = data.draw(st.sampled_from(sorted(OBJECTS)))
    good = {"metadata": {"name": "a", "labels": LABELS}, "spec": OBJECTS[path]}
    assert server.answer(HttpRequest("POST", path, body=json.dumps(good))).code == 201
    kind = data.draw(st.sampled_from(["json", "merge-patch+json", "strategic-merge-patch+json"]))
    method, address = ("PUT", f"{path}/a") if kind == "json" else ("PATCH", f"{path}/a")
    body = json.dumps(data.draw(mutated_json(good)))
    response = server.answer(HttpRequest(method, address, "", f"application/{kind}", body=body))
    answer = thaw(response.body)
    assert (answer["kind"] == "Status") is (response.code >= 400)
    assert server.answer(HttpRequest("GET", path)).code == 200
