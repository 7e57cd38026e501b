"""Users edit each field of a custom resource as its definition allows, and make a second one."""

import json
from collections.abc import Callable
from pathlib import Path
from typing import Any

import pytest
import yaml

from tests.support.apart import run_in_fork
from tests.support.paths import ROOT
from wavetank import CustomKind, decode_object, encode_object, evolve
from wavetank.core.extensions import load_extensions
from wavetank.manifests.edits import ResourceEdits
from wavetank.model.api.json_mapping import thaw
from wavetank.search.hunts.request import HuntRequest

WEBSITE = CustomKind("example.com/v1", "Website")
DEFINITION = (ROOT / "examples/operator/definition.yaml").read_text()
TEXT = {"type": "string"}
MAP = {"type": "object", "additionalProperties": TEXT}


def object_schema(*required: str, **fields: Any) -> dict[str, Any]:
    return {"type": "object", "required": list(required), "properties": fields}


def with_cel_rule(node: dict[str, Any], rule: str) -> dict[str, Any]:
    return {**node, "x-kubernetes-validations": [{"rule": rule}]}


def crd_with_schema(root: dict[str, Any]) -> Any:
    data = yaml.safe_load(DEFINITION)
    data["spec"]["versions"][0]["schema"]["openAPIV3Schema"] = root
    return data


def resource_edits(root: dict[str, Any], **spec: Any) -> ResourceEdits:
    return ResourceEdits(WEBSITE.new("home", spec), [decode_object(crd_with_schema(root))])


@pytest.mark.slow
@pytest.mark.parametrize(
    ("node", "value", "others"),
    [
        ({**TEXT, "enum": ["a", "b", "c"]}, "b", ["a", "c"]),
        (TEXT, "1Gi", ["2Gi"]),
        (TEXT, "ClusterIP", ["NodePort"]),
        ({**TEXT, "pattern": r"\.io$"}, "a.io", ["xa.io"]),
        ({"type": "integer", "minimum": 0, "maximum": 2}, 2, [1, 0]),
        (MAP, {"a": "b"}, [{"a": "b", "other": "b"}, {"a": "bx"}, {}]),
        ({"type": "array", "items": TEXT}, ["a"], [["a", "ax"], ["ax"], []]),
        (object_schema(a=TEXT, b=TEXT), {"a": "v1"}, [{"a": "v2"}, {"a": "v1", "b": "1"}, {}]),
        (object_schema(a={"type": "boolean", "default": True}), {}, [{"a": False}]),
        (with_cel_rule(TEXT, "self == oldSelf"), "a", []),
        (with_cel_rule(TEXT, "isURL(self)"), "https://a.io", []),
    ],
)
def test_a_field_is_edited_as_its_schema_allows(node: Any, value: Any, others: Any) -> None:
    versions = resource_edits(object_schema(spec=object_schema("it", it=node)), it=value).versions()
    assert [thaw(each.spec["it"]) for each in versions] == others


def test_second_resource_is_generated_unless_the_crd_forbids_it() -> None:
    root = object_schema(spec=object_schema(host=TEXT))
    assert resource_edits(root, host="h1").second() == WEBSITE.new("second-home", {"host": "h3"})
    assert (
        resource_edits(with_cel_rule(root, "self.metadata.name == 'home'"), host="h1").second()
        is None
    )


RIGHT = """
from wavetank import *

WEBSITE = CustomKind("example.com/v1", "Website")

def reconcile(view, key):
    site = view.get(WEBSITE, key)
    if site is None or is_deleting(site) or site.spec.get("paused"):
        return None
    name = site.metadata.name
    there = view.get(ConfigMap, f"default/{name}")
    theme = view.get(ConfigMap, "default/" + site.spec["theme"])
    data = FrozenMap({**(theme.data if theme else {}), **site.spec["env"]})
    if there is None:
        yield Create(ConfigMap(ObjectMeta(name, owner_references=(owner_of(site),)), data))
    elif there.data != data:
        yield view.update(evolve(there, data=data))
    elif not site.status:
        yield view.update_status(site.with_status({"phase": "Up"}))

add_controller(controller("mine", WEBSITE, reconcile, depends_on=(ConfigMap,)), singleton=False)
"""
ONE_NAME = RIGHT.replace("site.metadata.name", "'site'")


def write_project(folder: Path, source: str) -> None:
    spec = object_schema(
        "theme", "env", theme=TEXT, env=MAP, secretName=TEXT, paused={"type": "boolean"}
    )
    manifests = (
        crd_with_schema(object_schema(spec=spec, status=object_schema(phase=TEXT))),
        encode_object(WEBSITE.new("home", {"theme": "dark", "env": {"a": "b"}})),
        {"apiVersion": "v1", "kind": "ConfigMap", "metadata": {"name": "dark"}},
    )
    (folder / "all.yaml").write_text("\n---\n".join(map(json.dumps, manifests)))
    (folder / "mine.py").write_text(source)


MISTAKES = {
    "data is {'a': 'b'} instead of None": RIGHT.replace(
        "data=data", "data=there.data.update(data)"
    ),
    "objects compete for the same object": ONE_NAME,
    "mine writes status.state of": RIGHT.replace("phase", "state"),
}


@pytest.mark.costly
@pytest.mark.parametrize("said", MISTAKES)
def test_controller_bug_is_reported_with_its_field(said: str, tmp_path: Path) -> None:
    write_project(tmp_path, MISTAKES[said])

    def look() -> int:
        load_extensions(["mine.py"])
        order = evolve(
            HuntRequest.of(model="all.yaml", budget="1000"), shrinks=False, polishes=False
        )
        print(*order.carry_out().traces[0].evidence)
        return 0

    done = run_in_fork(look, tmp_path)
    assert said in done.stdout, done.stderr


@pytest.mark.costly
def test_singleton_holds_and_the_verdict_lists_unchanged_fields(
    wavetank: Callable[..., Any], tmp_path: Path
) -> None:
    write_project(tmp_path, ONE_NAME.replace("singleton=False", "singleton=True"))
    done = wavetank("hunt", "--model", "all.yaml", "--with", "mine.py", "--steps", "400")
    assert done.returncode == 0, done.stdout + done.stderr
    assert "no user operation changed in any run: Website spec.secretName\n" in done.stdout
