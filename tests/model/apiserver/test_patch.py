"""Patches: what each way of patching makes of an object, and how it refuses."""

from __future__ import annotations

import gzip
import json
from collections.abc import Iterator
from copy import deepcopy
from typing import Any

import pytest
from hypothesis import given, settings
from hypothesis import strategies as st

from tests.support.external_data import skip_unless_exists
from tests.support.paths import SHARED
from wavetank.model.api.schema.openapi import struct_name_of
from wavetank.model.apiserver.json_patch import apply_json_patch
from wavetank.model.apiserver.patch import apply_merge_patch, apply_patch_by_type
from wavetank.model.apiserver.patch_errors import Unpatchable
from wavetank.model.apiserver.strategic_merge_patch import strategic_merge_patch

RECORDED = SHARED / "conformance/kubernetes/apiserver/requests.jsonl.gz"

WEB = {
    "apiVersion": "apps/v1",
    "kind": "Deployment",
    "metadata": {"name": "web", "labels": {"app": "web"}, "finalizers": ["a/x", "a/y"]},
    "spec": {
        "replicas": 2,
        "strategy": {"type": "RollingUpdate", "rollingUpdate": {"maxSurge": "30%"}},
        "template": {
            "spec": {
                "containers": [{"name": "web", "image": "nginx:1"}, {"name": "log", "image": "l"}],
                "tolerations": [{"key": "disktype", "value": "ssd", "effect": "NoSchedule"}],
            }
        },
    },
}


def pod_spec_of(deployment: dict[str, Any]) -> dict[str, Any]:
    spec: dict[str, Any] = deployment["spec"]["template"]["spec"]
    return spec


def patched_pod_spec(patch: dict[str, Any]) -> dict[str, Any]:
    """The pod's spec after a strategic merge patch of it."""
    changed = {"spec": {"template": {"spec": patch}}}
    return pod_spec_of(strategic_merge_patch(WEB, changed, "apps/v1/Deployment"))


# -- JSON patches ---------------------------------------------------------------------------------


@pytest.mark.parametrize(
    ("operations", "result"),
    [
        ([{"op": "add", "path": "/a/-", "value": 3}], {"a": [1, 2, 3], "b": {"c/d": "e"}}),
        ([{"op": "add", "path": "/a/0", "value": 0}], {"a": [0, 1, 2], "b": {"c/d": "e"}}),
        ([{"op": "remove", "path": "/a/-1"}], {"a": [1], "b": {"c/d": "e"}}),
        ([{"op": "remove", "path": "/b/c~1d"}], {"a": [1, 2], "b": {}}),
        ([{"op": "replace", "path": "/b/f", "value": 1}], {"a": [1, 2], "b": {"c/d": "e", "f": 1}}),
        ([{"op": "move", "from": "/b", "path": "/a/1"}], {"a": [1, {"c/d": "e"}, 2]}),
        ([{"op": "copy", "from": "/a/0", "path": "/b"}], {"a": [1, 2], "b": 1}),
        ([{"op": "test", "path": "/c", "value": None}], {"a": [1, 2], "b": {"c/d": "e"}}),
        (None, {"a": [1, 2], "b": {"c/d": "e"}}),
    ],
)  # fmt: skip
def test_json_patch_operations(operations: Any, result: dict[str, Any]) -> None:
    assert apply_json_patch({"a": [1, 2], "b": {"c/d": "e"}}, operations) == result


@pytest.mark.parametrize(
    ("operation", "why"),
    [
        ({"op": "remove", "path": "/c"}, "Unable to remove nonexistent key: 'c'"),
        ({"op": "add", "path": "/c/d", "value": 1}, "doc is missing path: /c/d"),
        ({"op": "add", "path": "/a/4", "value": 1}, "Unable to access invalid index: '4'"),
        ({"op": "replace", "path": "/a/-", "value": 1}, "Unable to access invalid index: '-'"),
        ({"op": "test", "path": "/a/0", "value": True}, "testing value /a/0 failed: found 1"),
        ({"op": "add", "path": "", "value": {}}, "expected a pointer like /metadata/labels"),
        ({"op": "shuffle", "path": "/a"}, "unknown patch operation 'shuffle'"),
        (None, "unknown patch operation ''"),
    ],
)
def test_an_operation_that_does_not_apply_is_refused(operation: Any, why: str) -> None:
    with pytest.raises(Unpatchable) as refused:
        apply_json_patch({"a": [1, 2]}, [operation])
    assert (refused.value.code, refused.value.reason) == (422, "Invalid")
    assert refused.value.message.startswith("the server rejected our request")
    assert str(refused.value).startswith(why)


@pytest.mark.slow
def test_a_patch_is_bounded() -> None:
    add = {"op": "add", "path": "/a", "value": 1}
    assert apply_json_patch({}, [add] * 10_000) == {"a": 1}
    with pytest.raises(Unpatchable, match="allowed maximum operations in a JSON patch is 10000"):
        apply_json_patch({}, [add] * 10_001)
    double = [{"op": "copy", "from": "/a", "path": "/a/-"}] * 40
    with pytest.raises(Unpatchable, match="copy operations add"):
        apply_json_patch({"a": ["x" * 100]}, double)
    nest = [
        {"op": "move", "from": "/a", "path": "/b"},
        {"op": "move", "from": "/b", "path": "/a/b"},
    ]
    with pytest.raises(Unpatchable):
        apply_json_patch({"a": {}}, nest)
    wrap = [{"op": "add", "path": "/b", "value": {}}, {"op": "move", "from": "/a", "path": "/b/a"}]
    wrap.append({"op": "move", "from": "/b", "path": "/a"})
    with pytest.raises(Unpatchable, match="is nested more than 100 levels deep"):
        apply_json_patch({"a": {}}, wrap * 3000)


# -- merge patches --------------------------------------------------------------------------------

VALUES: st.SearchStrategy[Any] = st.recursive(
    st.integers(0, 2) | st.booleans() | st.sampled_from(["", "x"]),
    lambda inside: (
        st.lists(inside, max_size=3) | st.dictionaries(st.sampled_from("abc"), inside, max_size=3)
    ),
    max_leaves=12,
)
OBJECTS: st.SearchStrategy[Any] = st.dictionaries(st.sampled_from("abcd"), VALUES, max_size=4)


def create_merge_patch(old: dict[str, Any], new: dict[str, Any]) -> dict[str, Any]:
    """The merge patch from one object to another, made as RFC 7386 says."""
    patch: dict[str, Any] = {key: None for key in old if key not in new}
    for key, value in new.items():
        has = old.get(key)
        if isinstance(has, dict) and isinstance(value, dict):
            patch[key] = create_merge_patch(has, value)
        elif json.dumps(has) != json.dumps(value):
            patch[key] = value
    return patch


@pytest.mark.slow
@settings(deadline=None)
@given(OBJECTS, OBJECTS)
def test_merge_patch_created_from_a_diff_yields_the_target(old: Any, new: Any) -> None:
    before = deepcopy((old, new))
    patch = create_merge_patch(old, new)
    merged = apply_merge_patch(old, patch)
    assert json.dumps(merged, sort_keys=True) == json.dumps(new, sort_keys=True)
    assert apply_merge_patch(merged, patch) == merged
    assert (old, new) == before


def test_merge_patch_drops_null_fields_in_added_objects() -> None:
    patch = {"a": {"b": None, "c": 1}, "d": [1, None]}
    assert apply_merge_patch({}, patch) == {"a": {"c": 1}, "d": [1, None]}


# -- strategic merge patches ----------------------------------------------------------------------


def test_containers_are_merged_by_name_and_new_ones_come_first() -> None:
    """The example of the page "Update API Objects in Place Using kubectl patch"."""
    pod = patched_pod_spec({"containers": [{"name": "patch-demo-ctr-2", "image": "redis"}]})
    assert [each["name"] for each in pod["containers"]] == ["patch-demo-ctr-2", "web", "log"]
    pod = patched_pod_spec({"containers": [{"name": "log", "image": "new"}]})
    assert pod["containers"] == [
        {"name": "web", "image": "nginx:1"},
        {"name": "log", "image": "new"},
    ]


def test_tolerations_have_no_merge_key_and_are_replaced() -> None:
    """The same page: the patch's list replaces the old one."""
    only = [{"key": "dedicated", "value": "test-team", "effect": "NoSchedule"}]
    assert patched_pod_spec({"tolerations": only})["tolerations"] == only


def test_retain_keys_drops_the_rest_of_a_union() -> None:
    """The same page: from RollingUpdate to Recreate, whose rollingUpdate has to go."""
    patch = {"spec": {"strategy": {"$retainKeys": ["type"], "type": "Recreate"}}}
    changed = strategic_merge_patch(WEB, patch, "apps/v1/Deployment")
    assert changed["spec"]["strategy"] == {"type": "Recreate"}
    patch = {"spec": {"strategy": {"$retainKeys": ["type"], "rollingUpdate": {}}}}
    with pytest.raises(Unpatchable, match="invalid patch format of retainKeys") as refused:
        strategic_merge_patch(WEB, patch, "apps/v1/Deployment")
    assert refused.value.code == 400


def test_directives_delete_and_replace() -> None:
    pod = patched_pod_spec({"containers": [{"name": "log", "$patch": "delete"}]})
    assert [each["name"] for each in pod["containers"]] == ["web"]
    pod = patched_pod_spec({"containers": [{"$patch": "replace"}, {"name": "new"}]})
    assert pod["containers"] == [{"name": "new"}]
    patch = {"metadata": {"labels": {"$patch": "replace", "a": "b"}}}
    changed = strategic_merge_patch(WEB, patch, "apps/v1/Deployment")
    assert changed["metadata"]["labels"] == {"a": "b"}


def test_values_are_added_to_lists_and_deleted_from_them() -> None:
    patch: dict[str, Any] = {"metadata": {"finalizers": ["a/z", "a/x"]}}
    changed = strategic_merge_patch(WEB, patch, "apps/v1/Deployment")
    assert changed["metadata"]["finalizers"] == ["a/z", "a/x", "a/y"]
    patch = {"metadata": {"$deleteFromPrimitiveList/finalizers": ["a/x"]}}
    changed = strategic_merge_patch(WEB, patch, "apps/v1/Deployment")
    assert changed["metadata"]["finalizers"] == ["a/y"]


def test_set_element_order_directive_orders_a_list() -> None:
    order = {"$setElementOrder/containers": [{"name": "log"}, {"name": "new"}, {"name": "web"}]}
    pod = patched_pod_spec({**order, "containers": [{"name": "new", "image": "n"}]})
    assert [each["name"] for each in pod["containers"]] == ["log", "new", "web"]
    with pytest.raises(Unpatchable, match="order in patch list"):
        patched_pod_spec({**order, "containers": [{"name": "web"}, {"name": "log"}]})


@pytest.mark.parametrize(
    ("patch", "code", "why"),
    [
        ([], 400, "invalid JSON document"),
        ({"metadata": {"labels": {"$retainKeys": "app"}}}, 400, "patch format of retainKeys"),
        ({"spec": {"$patch": "mix"}}, 500, "unknown patch type: 'mix'"),
        ({"metadata": {"ownerReferences": [{}], "finalizers": ["b", 1]}}, 500, "element types"),
    ],
)  # fmt: skip
def test_invalid_strategic_merge_patch_is_rejected(patch: Any, code: int, why: str) -> None:
    with pytest.raises(Unpatchable, match=why) as refused:
        strategic_merge_patch(WEB, patch, "apps/v1/Deployment")
    assert refused.value.code == code


def test_an_item_without_its_merge_key_is_refused() -> None:
    with pytest.raises(Unpatchable, match="does not contain declared merge key: name"):
        patched_pod_spec({"containers": [{"image": "x"}]})


# -- all three ------------------------------------------------------------------------------------


def test_custom_resources_take_no_strategic_merge_patches() -> None:
    assert apply_patch_by_type(
        {}, {"a": 1}, "application/merge-patch+json; charset=utf-8", None
    ) == {"a": 1}
    with pytest.raises(Unpatchable, match="accepted media types include: application/json-patch"):
        apply_patch_by_type({}, {}, "application/strategic-merge-patch+json", None)


# Names and values that mean something somewhere, and lead anywhere.
NAMES = ["metadata", "labels", "finalizers", "spec", "template", "containers", "name", "replicas"]
DIRECTIVES = ["$patch", "$retainKeys", "$setElementOrder/containers"]
KEYS = st.sampled_from([*NAMES, *DIRECTIVES, "$deleteFromPrimitiveList/finalizers"])
ANYTHING: st.SearchStrategy[Any] = st.recursive(
    st.none()
    | st.booleans()
    | st.integers(-1, 2)
    | st.sampled_from(["", "delete", "replace", "a"]),
    lambda inside: st.lists(inside, max_size=3) | st.dictionaries(KEYS, inside, max_size=4),
    max_leaves=20,
)
OPERATION = st.fixed_dictionaries(
    {"op": st.sampled_from(["add", "remove", "replace", "move", "copy", "test"]) | ANYTHING},
    optional={
        "path": st.lists(KEYS | st.sampled_from(["0", "-", "-1", "~1"])).map("/".join) | ANYTHING,
        "from": st.lists(KEYS | st.sampled_from(["0", "-1"])).map("/".join),
        "value": ANYTHING,
    },
)


@pytest.mark.costly
@settings(deadline=None, max_examples=300)
@given(
    st.sampled_from(["json-patch", "merge-patch", "strategic-merge-patch"]),
    ANYTHING | st.lists(OPERATION | st.none(), max_size=4),
)
def test_any_patch_returns_an_object_or_an_error(kind: str, patch: Any) -> None:
    before = deepcopy((WEB, patch))
    try:
        new = apply_patch_by_type(WEB, patch, f"application/{kind}+json", "apps/v1/Deployment")
    except Unpatchable as refused:
        assert refused.code in (400, 422, 500) and str(refused)
    else:
        assert isinstance(new, dict)
    assert (WEB, patch) == before


def recorded_patches() -> Iterator[tuple[dict[str, Any], dict[str, Any], Any]]:
    """Of each recorded patch whose object is known: the object before, the request, the answer."""
    for line in gzip.decompress(RECORDED.read_bytes()).splitlines():
        known: dict[str, Any] = {}
        for step in json.loads(line)["steps"]:
            request, answer = step["request"], step["response"]
            path, method, body = request["path"], request["method"], answer.get("body", {})
            if method == "PATCH" and path in known:
                yield known[path], request, answer
            if method not in ("GET", "WATCH"):
                known = {key: each for key, each in known.items() if not path.startswith(key)}
                if method == "DELETE":
                    known = {}
            if method != "POST" and path.endswith(("/x", "/y")) and body.get("kind") != "Status":
                known[path] = body


def without_server_fields(obj: dict[str, Any]) -> dict[str, Any]:
    """What a client says in an object, without what the server counts and fills in."""
    counted = ("resourceVersion", "generation")
    metadata = {key: each for key, each in obj["metadata"].items() if each and key not in counted}
    template = obj.get("spec", {}).get("template", {}).get("metadata", {})
    if "labels" in template:
        metadata.setdefault("labels", template["labels"])
    return {**obj, "metadata": metadata, "status": None}


@pytest.mark.slow
@skip_unless_exists(RECORDED)
def test_recorded_patches_give_the_recorded_objects() -> None:
    """Kubernetes 1.20 wrote a label that was null as one without a value; those are left out."""
    applied = refused = 0
    for old, request, answer in recorded_patches():
        name = struct_name_of(old["apiVersion"].replace("v1beta1", "v1"), old["kind"])
        message = answer["body"].get("message", "")
        try:
            new = apply_patch_by_type(old, request["body"], request["contentType"], name)
        except Unpatchable as error:
            assert (answer["code"], message) == (error.code, error.message)
            refused += 1
            continue
        assert not message.startswith("the server rejected our request")
        labels = answer["body"]["metadata"].get("labels", {})
        if answer["code"] == 200 and "" not in labels.values():
            assert without_server_fields(new) == without_server_fields(answer["body"])
            applied += 1
    assert applied > 100 and refused > 20
