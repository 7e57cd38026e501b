"""A diff shows no Secret and no text that must be escaped, and still applies exactly."""

import json
import subprocess
from base64 import b64encode
from itertools import product

import pytest
import yaml

from tests.support.hostile_text import HOSTILE, assert_inert
from wavetank.core.output.safe_text import escape_output
from wavetank.manifests import read_manifests
from wavetank.manifests.fixes.diffs import NO_CONTEXT_NOTE
from wavetank.manifests.fixes.edits import Edit
from wavetank.manifests.fixes.merging import MergedFixes, pop_fixes, record_fix
from wavetank.manifests.fixes.patches import build_patch

WEB = "Deployment default/web"
CONTAINER = "spec.template.spec.containers[0]"
PLAIN = "MARKER-value"
ENCODED = b64encode(PLAIN.encode()).decode()

LABELS = {"app": "web"}
DEPLOYMENT = {
    "apiVersion": "apps/v1",
    "kind": "Deployment",
    "metadata": {"name": "web"},
    "spec": {
        "replicas": 1,
        "selector": {"matchLabels": dict(LABELS)},
        "template": {
            "metadata": {"labels": dict(LABELS)},
            "spec": {"containers": [{"name": "web", "image": "web:v1"}]},
        },
    },
}
BUDGET = {"apiVersion": "policy/v1", "kind": "PodDisruptionBudget", "metadata": {"name": "web"}}

SLEEP = Edit(WEB, f"{CONTAINER}.lifecycle.preStop", {"sleep": {"seconds": 5}})
PROBE = Edit(WEB, f"{CONTAINER}.readinessProbe", {"tcpSocket": {"port": 80}})
NEW_BUDGET = Edit("PodDisruptionBudget default/web", "", BUDGET | {"spec": {"maxUnavailable": 1}})

HEAD = {"apiVersion": "v1", "kind": "Secret", "metadata": {"name": "db"}}
APPLIED = {"kubectl.kubernetes.io/last-applied-configuration": json.dumps({"data": {"a": ENCODED}})}
SECRETS = {
    "data last": HEAD | {"data": {"a": ENCODED}},
    "data first": {"data": {"a": ENCODED}} | HEAD,
    "lines": {"stringData": {"a": f"{PLAIN}:\n{PLAIN}\n"}} | HEAD,
    "annotation": {"metadata": {"annotations": APPLIED, "name": "db"}, "kind": "Secret"}
    | {"apiVersion": "v1"},
}


def block(data, style=False):
    return yaml.safe_dump(data, sort_keys=False, default_flow_style=style, width=1000)


def as_list(objects):
    return {"apiVersion": "v1", "kind": "List", "items": objects}


def items(objects, form):
    return "apiVersion: v1\nkind: List\nitems:\n" + "".join(map(form, objects))


WITH_DIFF = {
    "documents": lambda objects: "---\n".join(map(block, objects)),
    "no final newline": lambda objects: "---\n".join(map(block, objects)).rstrip(),
    "helm template": lambda objects: "".join(f"---\n# Source: a/b\n{block(e)}" for e in objects),
    "flow documents": lambda objects: "".join(f"---\n{block(e, True)}" for e in objects),
    "list": lambda objects: block(as_list(objects)),
    "sorted list": lambda objects: yaml.safe_dump(as_list(objects)),
    "flow Secret": lambda objects: items(
        objects, lambda e: f"- {block(e, True)}" if e["kind"] == "Secret" else block([e])
    ),
    "comments": lambda objects: items(
        objects, lambda e: f"# was {PLAIN}\n" * (e["kind"] == "Secret") + block([e])
    ),
}
OTHER_FORMS = {
    "flow leaves": lambda objects: block(as_list(objects), None),
    "flow items": lambda objects: items(objects, lambda e: f"- {block(e, True)}"),
    "one line": lambda objects: f"---\n{block(as_list(objects), True)}",
    "folded flow": lambda objects: (
        "---\n" + yaml.safe_dump(as_list(objects), default_flow_style=True, width=30)
    ),
    "JSON": lambda objects: json.dumps(as_list(objects), indent=1),
    "CRLF": lambda objects: block(as_list(objects)).replace("\n", "\r\n"),
}
FORMS = WITH_DIFF | OTHER_FORMS


@pytest.fixture(autouse=True)
def in_project(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)


def patch_of(path, text, *edits):
    path.write_bytes(text.encode())
    return build_patch([(read_manifests([str(path)]), WEB, edits)])


def assert_applies(patch, path, *git_flags):
    ((old, new),) = patch.texts.values()
    for command in (["patch", "-p0", "--fuzz=0", "--batch"], ["git", "apply", *git_flags]):
        path.write_text(old)
        subprocess.run(
            command, input="\n".join([*patch.lines(), "1 failed\n"]).encode(), check=True
        )
        assert path.read_bytes().decode() == new


@pytest.mark.slow
@pytest.mark.parametrize("form", FORMS)
def test_a_fix_shows_no_value_of_a_secret_and_applies(tmp_path, form):
    path = tmp_path / "app.yaml"
    for secret, order, edit in product(SECRETS.values(), (1, -1), (SLEEP, NEW_BUDGET)):
        patch = patch_of(path, FORMS[form]([DEPLOYMENT, secret][::order]), edit)
        shown = "\n".join(patch.lines())
        assert "MARKER" not in shown and ENCODED[:6] not in shown
        assert patch.texts or (form in OTHER_FORMS and patch.objects), path.read_text()
        if form in OTHER_FORMS and NO_CONTEXT_NOTE in shown:
            assert_applies(patch, path, "--unidiff-zero")
        elif patch.texts:
            assert_applies(patch, path)


@pytest.mark.parametrize("comment", ["##[error]a", "##vso[a]", "\u202e", "a\tb"])
def test_the_context_ends_before_a_line_that_would_be_escaped(tmp_path, comment):
    path = tmp_path / "app.yaml"
    patch = patch_of(path, f"{block(DEPLOYMENT)}# {comment}\n# more\n", SLEEP)
    assert comment not in "\n".join(patch.lines())
    assert_applies(patch, path)


@pytest.mark.parametrize("name", ['a "b"\\.yaml', "##[error]é.yaml", "a\n--- b\x1b.yaml"])
def test_a_diff_applies_whatever_its_file_is_called(tmp_path, name):
    patch = patch_of(tmp_path / name, block(DEPLOYMENT), SLEEP)
    assert_applies(patch, tmp_path / name)
    assert_inert("\n".join(patch.lines()), tmp_path)


@pytest.mark.parametrize("name", ["app.yaml", "app.json"])
def test_an_object_keeps_its_values_when_it_is_printed(tmp_path, name):
    notes = {"a": HOSTILE, "b": "::warning::a ##[b", "c": "a\n--- b\n", "d": "--- a"}
    data = DEPLOYMENT | {"metadata": {"name": "web", "annotations": notes}}
    _, *lines = patch_of(tmp_path / name, json.dumps(data), SLEEP).lines()
    printed = escape_output("\n".join(lines))
    assert (json.loads if "json" in name else yaml.safe_load)(printed) == SLEEP.applied_to(data)


def merge(path, *fixes):
    """Return the patch that the fixes give, and why each was left out."""
    pop_fixes()
    for edits in fixes:
        record_fix(patch_of(path, block(DEPLOYMENT), *edits))
    merged = MergedFixes()
    reasons = [merged.add(each) for each in pop_fixes()]
    return merged.patch, reasons


def test_merged_fixes_make_each_change_once(tmp_path):
    path = tmp_path / "app.yaml"
    patch, reasons = merge(path, [SLEEP], [SLEEP], [PROBE, NEW_BUDGET], [NEW_BUDGET, SLEEP])
    assert reasons == [None] * 4
    assert_applies(patch, path)
    expected = [PROBE.applied_to(SLEEP.applied_to(DEPLOYMENT)), NEW_BUDGET.value]
    assert list(yaml.safe_load_all(path.read_text())) == expected


@pytest.mark.parametrize(
    ("first", "second"),
    [
        (Edit(WEB, "spec.replicas", 2), Edit(WEB, "spec.replicas", None)),
        (Edit(WEB, "spec.strategy.type", "RollingUpdate"), Edit(WEB, "spec.strategy", {"a": 1})),
        (NEW_BUDGET, Edit(NEW_BUDGET.target, "", BUDGET)),
    ],
)
def test_a_conflicting_fix_is_left_out_whole(tmp_path, first, second):
    patch, reasons = merge(tmp_path / "app.yaml", [first], [SLEEP, second])
    assert reasons == [None, f"another fix changes {second.path or second.target} differently"]
    assert [each.edit for each in patch.edits] == [first]


def test_a_fix_of_a_file_that_has_changed_is_left_out(tmp_path):
    record_fix(patch_of(tmp_path / "app.yaml", block(DEPLOYMENT), SLEEP))
    (tmp_path / "app.yaml").write_text(block(PROBE.applied_to(DEPLOYMENT)))
    assert MergedFixes().add(pop_fixes()[-1]) == "its files have changed since it was tried"
