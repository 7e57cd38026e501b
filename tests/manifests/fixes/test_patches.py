"""Edits as a diff of the user's text, which ``patch`` and ``git apply`` accept."""

import json
import subprocess

import pytest
import yaml

from wavetank.manifests import read_manifests
from wavetank.manifests.fixes.edits import Edit
from wavetank.manifests.fixes.patches import Patch, build_patch
from wavetank.manifests.overlay import reading_through

WEB = "Deployment default/web"
POD = "spec.template.spec"

BLOCK = """\
# The shop.
apiVersion: apps/v1
kind: Deployment
metadata:
  name: web
spec:
  replicas: 2  # for now
  strategy: {}
  selector:
    matchLabels: &labels
      app: web

  # The pods.
  template:
    metadata:
      labels: *labels
    spec:
      tolerations:
        - {key: a, operator: Exists}
      containers:
        - name: web
          image: "web:v1"
          resources:
          args:
            - |
              serve --fast

        # The proxy.
        - name: proxy
          image: proxy:v1
"""

SERVICE = "apiVersion: v1\nkind: Service\nmetadata: {name: web}\nspec: {ports: [{port: 80}]}\n"

BUDGET = {
    "apiVersion": "policy/v1",
    "kind": "PodDisruptionBudget",
    "metadata": {"name": "web"},
    "spec": {"maxUnavailable": 1},
}

TOLERATIONS = [{"key": name, "operator": "Exists"} for name in "ab"]

EDITS = (
    Edit(WEB, "spec.replicas", None),
    Edit(WEB, "spec.minReadySeconds", 3),
    Edit(WEB, "spec.strategy.rollingUpdate.maxSurge", "50%"),
    Edit(WEB, f"{POD}.tolerations", TOLERATIONS),
    Edit(WEB, f"{POD}.terminationGracePeriodSeconds", 40),
    Edit(WEB, f"{POD}.containers[0].resources.limits.memory", "1Gi"),
    Edit(WEB, f"{POD}.containers[0].lifecycle.preStop", {"sleep": {"seconds": 5}}),
    Edit(WEB, f"{POD}.containers[1].image", "proxy:v2"),
    Edit(WEB, f"{POD}.containers[1].readinessProbe", {"tcpSocket": {"port": 80}}),
    Edit("PodDisruptionBudget default/web", "", BUDGET),
)

DATA = json.loads(json.dumps(yaml.safe_load(BLOCK)))

LAYOUTS = {
    "block": BLOCK,
    "between others": f"{SERVICE}---\n{BLOCK}--- # next\n{SERVICE.replace('web', 'api')}",
    "no final newline": BLOCK.rstrip(),
    "CRLF": BLOCK.replace("\n", "\r\n"),
    "sorted": yaml.safe_dump(DATA),
    "wide": yaml.safe_dump(DATA, indent=4, sort_keys=False),
    "flow": f"---\n{yaml.safe_dump(DATA, default_flow_style=True)}",
    "list": yaml.safe_dump({"apiVersion": "v1", "kind": "List", "items": [DATA]}),
}


@pytest.fixture(autouse=True)
def in_project(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)


def patch_of(path, text, edits=EDITS):
    path.write_bytes(text.encode())
    return build_patch([(read_manifests([path.name]), WEB, edits)])


def assert_is_edited(manifests):
    (web,) = manifests.of_kind("Deployment")
    pod = web.spec.template.spec
    assert WEB not in manifests.sized and web.spec.strategy.max_surge == "50%"
    assert [each.key for each in pod.tolerations] == ["a", "b"]
    assert pod.containers[0].limits["memory"] == 1 << 30 and pod.containers[1].readiness_probe
    assert len(manifests.of_kind("PodDisruptionBudget")) == 1


@pytest.mark.slow
@pytest.mark.parametrize("command", [["patch", "-p0"], ["git", "apply"]], ids=["patch", "git"])
@pytest.mark.parametrize("layout", LAYOUTS)
def test_applying_the_diff_gives_the_text_that_was_tried(tmp_path, layout, command):
    path = tmp_path / ("my web.yaml" if layout == "wide" else "web.yaml")
    patch = patch_of(path, LAYOUTS[layout])
    assert not patch.objects and path.read_bytes().decode() == LAYOUTS[layout]
    subprocess.run(command, input="\n".join([*patch.lines(), ""]), text=True, check=True)
    assert patch.overlay().texts == {str(path.resolve()): path.read_bytes().decode()}
    assert_is_edited(read_manifests([path.name]))


def test_only_changed_values_differ(tmp_path):
    edits = Edit(WEB, "spec.replicas", 3), Edit(WEB, "spec.paused", True)
    ((_, new),) = patch_of(tmp_path / "web.yaml", BLOCK, edits).texts.values()
    expected = BLOCK.replace("2  # for", "3  # for").replace("web\n\n", "web\n  paused: true\n\n")
    assert new == expected


SHARED_ANCHOR = BLOCK.replace("resources:\n", "resources: &all {limits: {memory: 1Mi}}\n").replace(
    "proxy:v1\n", "proxy:v1\n          resources: *all\n"
)


@pytest.mark.parametrize(
    ("name", "text"),
    [
        ("web.json", json.dumps(DATA, indent=2)),
        ("web.yaml", SHARED_ANCHOR),
    ],
    ids=["JSON", "anchor"],
)
def test_without_a_clean_diff_the_object_is_given_and_tried(tmp_path, name, text):
    patch = patch_of(tmp_path / name, text)
    first, *lines = patch.lines()
    assert not patch.texts and first == f"Put this in {name}:"
    with reading_through(patch.overlay()):
        tried = read_manifests([name])
    assert_is_edited(tried)
    (tmp_path / name).write_text("\n".join(lines))
    assert read_manifests([name]).objects == tried.objects


def test_a_patch_of_texts_alone_has_their_diff(tmp_path):
    texts = {str(tmp_path / "web.yaml"): (BLOCK, BLOCK.replace("replicas: 2", "replicas: 3"))}
    assert "+  replicas: 3  # for now" in list(Patch(texts, ()).lines())
