"""No output has a Secret's value, whichever file or key it comes from, and patches still apply."""

import json
import subprocess
from base64 import b64encode
from itertools import product
from pathlib import Path

import pytest
import yaml

from tests.manifests.fixes.test_rendered import (
    CONTAINERS,
    SLEEP,
    WEB,
    Project,
    needs_kustomize,
    overlay,
    write,
)
from tests.manifests.fixes.test_rendered import in_project as in_project
from wavetank.cli import main
from wavetank.core.errors import BadInput
from wavetank.core.output.safe_text import escape_output
from wavetank.core.secrets.secret_texts import format_json
from wavetank.manifests.dump import read_dump
from wavetank.manifests.fixes.diffs import NO_CONTEXT_NOTE
from wavetank.manifests.fixes.merging import MergedFixes, pop_fixes, record_fix
from wavetank.manifests.fixes.patches import build_patch
from wavetank.manifests.fixes.workload_edits import new_budget_edit
from wavetank.manifests.inventory.calls import all_calls
from wavetank.manifests.read import read_manifests_text
from wavetank.manifests.repository.renderer import NotRendered
from wavetank.manifests.secret_values import SecretValues, sharing_secrets

PLAIN = "MARKER-value"
ENCODED = b64encode(PLAIN.encode()).decode()
HEADER = "---\napiVersion: v1\nkind: Secret\nmetadata: {name: db}\n"
GIT_APPLY = ("git", "apply")


def secret(*values):
    return f"{HEADER}stringData: {json.dumps({f'k{n}': e for n, e in enumerate(values)})}\n"


def with_variable(value, name="SETTING"):
    return f"{WEB}        env:\n        - name: {name}\n          value: {json.dumps(value)}\n"


def read(text):
    return read_manifests_text([("app.yaml", text)])


def variable_of(manifests):
    (web,) = manifests.of_kind("Deployment")
    return web.spec.template.spec.containers[0].rest["env"][0]["value"]


def assert_hidden(text):
    assert "MARKER" not in text and ENCODED[:8] not in text, text


def assert_hidden_and_applies(project, patch, command=("patch", "-p0", "--fuzz=0")):
    """The patch of pytest is made again from a record, without the manifests."""
    assert_hidden("\n".join(patch.lines()))
    record_fix(patch)
    record, merged = pop_fixes()[-1], MergedFixes()
    assert_hidden(json.dumps(record))
    assert merged.add(record) is None
    assert merged.patch.hunks == patch.hunks
    project.apply(patch, command)


@pytest.mark.parametrize(
    ("value", "copy"),
    [
        (PLAIN, f"mysql -p{PLAIN} shop"),
        (f"{PLAIN}\n", PLAIN),
        (PLAIN, ENCODED),
        (PLAIN, "Basic " + b64encode(f"u:{PLAIN}".encode()).decode()),
        ("MARKER/a b", "https://u:MARKER%2Fa%20b@example.com"),
        ('MARKER"a', json.dumps({"a": 'MARKER"a'})),
        (f"one\n{PLAIN}\n", f"one\n{PLAIN}"),
        (f"one\n{PLAIN}\n", f"certificate: |\n  one\n  {PLAIN}\n"),
        ("web:1234567890", "web:1234567890"),
        (f"user: a\npassword: {PLAIN}\n", PLAIN),
        (f"postgres://u:{PLAIN}@db/shop", PLAIN),
    ],
)
def test_a_copy_is_read_as_it_is_and_hidden_in_messages(value, copy):
    manifests = read(with_variable(copy) + secret(value))
    assert variable_of(manifests) == copy
    assert escape_output(copy) != copy
    assert_hidden(escape_output(copy) + format_json({"story": [copy]}))


@pytest.mark.parametrize("value", ["true", "1", "web", "web:80", "localhost", "Deployment"])
def test_a_short_or_public_value_changes_no_object_and_no_diff(value):
    diffs = []
    for added in ("", secret(value)):
        write({"k8s/web.yaml": with_variable(f"a {value}"), "k8s/secret.yaml": f"{added}\n"})
        project = Project("k8s/web.yaml" if not added else "k8s")
        assert variable_of(project.loaded.manifests) == f"a {value}"
        diffs.append([*project.patch(project.edit("spec.replicas", 1)).lines()])
    assert diffs[0] == diffs[1]


def test_a_url_that_a_secret_repeats_is_still_a_call():
    url = f"postgres://u:{PLAIN}@db:5432/shop"
    calls = all_calls(read(with_variable(url, "DB_URL") + secret(url)))
    assert [each.address.host for each in calls] == ["db"]


def test_a_truncated_quotation_is_hidden():
    read(with_variable(PLAIN) + secret(PLAIN))
    assert escape_output(f"runs `a -p{PLAIN[:8]}...`") == "runs `a -predacted...`"


@pytest.mark.parametrize(
    ("key", "word", "shown"),
    [
        ("MODE", "swordfish", "swordfish"),
        ("DB_PASSWORD", "swordfish", "redacted"),
        ("DB_PASSWORD", "survives", "survives"),  # it is a cell of the table
    ],
)
def test_messages_keep_an_ordinary_word_unless_it_is_a_credential(key, word, shown):
    read(f"{with_variable(word)}{HEADER}stringData: {{{key}: {word}}}\n")
    assert escape_output(f"it {word}") == f"it {shown}"


def test_messages_keep_a_value_that_no_object_repeats():
    read(WEB + secret("node loss"))
    assert escape_output("node loss") == "node loss"


@pytest.mark.parametrize(
    ("text", "value"),
    [
        (with_variable(98712345), "98712345"),
        (WEB.replace("replicas: 3", f"replicas: {PLAIN}"), PLAIN),
        (WEB.replace("replicas: 3", f"replicas: {PLAIN * 20}"), PLAIN * 20),
    ],
    ids=["number", "text", "long text"],
)
def test_an_error_quotes_no_value(text, value):
    with pytest.raises(BadInput, match=r"line \d+: spec.*expected") as error:
        read(text + secret(value))
    (unread,) = read_manifests_text([("app.yaml", text + secret(value))], keep_going=True).unread
    assert value[:8] not in f"{error.value} {unread.message} {unread.reason}"


@pytest.mark.parametrize(
    "reason",
    [
        f"at <.Values.a>: range can't iterate over {PLAIN}",
        f"- at '/b': got string, want null - at '/a': '{PLAIN}' does not match pattern '^1$'",
        "at '/a': cannot unmarshal !!str `MARKER-...` into map[string]interface {}",
    ],
)
def test_a_value_that_helm_rejects_is_not_shown(reason):
    shown = NotRendered(reason).reason
    assert_hidden(shown)
    assert "/a'" in shown or ".Values.a" in shown


def test_no_diff_adds_an_encoded_placeholder():
    header = "Basic " + b64encode(f"u:{PLAIN}".encode()).decode()
    write({"k8s/web.yaml": with_variable(header), "k8s/z.yaml": secret(PLAIN)})
    project = Project("k8s")
    copy = [variable_of(project.loaded.manifests)]
    patch = project.patch(project.edit(f"{CONTAINERS}[0].args", copy))
    assert not patch.texts
    assert "keep your own" in "\n".join(patch.lines())


def test_the_fast_reader_of_dumps_finds_a_copy():
    items = [*yaml.safe_load_all(with_variable(PLAIN) + secret(PLAIN))]
    write({"dump.json": json.dumps({"apiVersion": "v1", "kind": "List", "items": items}, indent=4)})
    manifests = read_dump(["dump.json"], large=1)
    assert manifests.places[0].tree is None  # only the regular reader keeps one
    assert variable_of(manifests) == PLAIN
    assert escape_output(f"web {PLAIN}") == "web redacted"


def test_the_secret_of_one_version_hides_the_copy_in_another():
    with sharing_secrets(SecretValues()):
        read(WEB + secret(PLAIN))
        read(with_variable(PLAIN))
    assert_hidden(escape_output(PLAIN))


def test_a_fix_keeps_a_copy_in_its_file():
    write({"k8s/web.yaml": with_variable(PLAIN), "k8s/z.yaml": secret(PLAIN)})
    project = Project("k8s")
    patch = project.patch(project.edit(f"{CONTAINERS}[0].lifecycle.preStop", SLEEP))
    assert_hidden_and_applies(project, patch, GIT_APPLY)
    assert PLAIN in Path("k8s/web.yaml").read_text()


def test_an_object_that_is_printed_whole_has_no_copy():
    web = json.dumps(yaml.safe_load(with_variable(PLAIN)))
    write({"k8s/web.json": web, "k8s/z.yaml": secret(PLAIN)})
    project = Project("k8s")
    shown = "\n".join(project.patch(project.edit("spec.replicas", 2)).lines())
    assert '"value": "redacted_1"' in shown


VALUES = {
    "whole": (f"a: {PLAIN}\n", "{{ .Values.a | quote }}"),
    "part": (f"a: {PLAIN}\n", "'amqp://{{ .Values.a }}/x'"),
    "encoded": (f"a: {ENCODED}\n", "{{ .Values.a | b64dec }}"),
    "in a URL": ("a: MARKER/+ !\n", "postgres://u:{{ .Values.a | urlquery }}@db.example/a"),
    "in a query": ("a: MARKER=@/\n", "https://db.example/?a={{ .Values.a | urlquery }}"),
    "encoded twice": (f"a: {PLAIN}\n", "{{ .Values.a | b64enc }}"),
    "lines": (f"a: |\n  1 {PLAIN}\n\n  b = MARKER\n", "{{ .Values.a | quote }}"),
    "folded": ("a: MARKER one\n  MARKER two\n", "{{ .Values.a | quote }}"),
    "mapping": (f"a: {{b: {PLAIN}}}\n", "{{ .Values.a | toJson | quote }}"),
    "hashed": (f"adminPassword: {PLAIN}\n", "{{ .Values.adminPassword | sha256sum | quote }}"),
}


def chart(values, expression):
    web = WEB.replace("replicas: 3", "replicas: {{ .Values.replicaCount }}")
    write({"chart/Chart.yaml": "{apiVersion: v2, name: shop, version: 1.0.0}", "prod.yaml": values})
    write({"chart/values.yaml": "replicaCount: 1\n"})
    write({"chart/templates/web.yaml": f"{web}{HEADER}stringData:\n  a: {expression}\n"})


@pytest.mark.slow
@pytest.mark.parametrize(("form", "order"), [*product(VALUES, (1, -1))])
def test_a_patch_of_values_has_no_value_and_applies(helm, form, order):
    setting, expression = VALUES[form]
    chart("".join(["replicaCount: 1\n", setting][::order]), expression)
    project = Project("chart", "prod.yaml")
    patch = project.patch(project.edit("spec.replicas", 2))
    is_bare = NO_CONTEXT_NOTE in "".join(patch.lines())
    command = (*GIT_APPLY, "--unidiff-zero") if is_bare else GIT_APPLY
    diff = "\n".join([*patch.lines(), ""]).encode()
    subprocess.run([*command, "--check"], input=diff, check=True)
    assert_hidden_and_applies(project, patch)


@pytest.mark.slow
@needs_kustomize
@pytest.mark.parametrize("order", (1, -1))
@pytest.mark.parametrize(
    "source", [f"literals:\n  - MODE=live\n\n  - URL={PLAIN}", "envs:\n  - a.env"]
)
def test_an_overlay_with_a_generator_gets_its_patch(source, order):
    overlay("")
    parts = ["resources:\n- ../base\n", f"secretGenerator:\n- name: a\n  {source}\n"]
    write({"prod/kustomization.yaml": "".join(parts[::order]), "prod/a.env": f"A={PLAIN}\n"})
    write({"base/web.yaml": WEB.replace("name: web\nspec", "name: web\n  namespace: a\nspec")})
    project = Project()
    patch = project.patch(new_budget_edit(project.workload))
    assert_hidden_and_applies(project, patch, GIT_APPLY)


@pytest.mark.slow
def test_no_output_of_check_has_a_copy(capsys):
    url = f"postgres://u:{PLAIN}@absent:5432/shop"
    service = "apiVersion: v1\nkind: Service\nmetadata: {name: web}\n"
    service += "spec: {selector: {app: web}, ports: [{port: 80}]}\n"
    old = f"{with_variable(url, 'DB_URL')}---\n{service}"
    new = old.replace("replicas: 3", "replicas: 1\n  strategy: {type: Recreate}")
    write({"old.yaml": old, "app.yaml": new + secret(url)})
    flags = ["--from=old.yaml", "--steps=1", "--no-timelines", "--no-questions", "--jobs=1"]
    outputs = ["--save=out", "--save-all", "--summary=summary.md", "--html=page.html"]
    main(["check", "app.yaml", *flags, *outputs])
    traces = [each.read_text() for each in Path("out").glob("*.json")]
    assert any('"value": "redacted_1"' in each for each in traces)
    files = (*Path("out").iterdir(), Path("summary.md"), Path("page.html"))
    assert_hidden("".join([*capsys.readouterr(), *map(Path.read_text, files)]))


@pytest.mark.slow
def test_one_patch_for_two_releases_hides_the_values_of_each(helm):
    chart(f"replicaCount: 1\na: {PLAIN}\n", "{{ .Values.a | quote }}")
    write({"staging.yaml": "replicaCount: 1\na: MARKER-other\n"})
    projects = [Project("chart", each) for each in ("prod.yaml", "staging.yaml")]
    patch = build_patch(
        (each.loaded.manifests, each.workload.kind_and_key, [each.edit("spec.replicas", 2)])
        for each in projects
    )
    assert {Path(each).name for each in patch.hunks} == {"prod.yaml", "staging.yaml"}
    assert_hidden(str(patch.hunks))
