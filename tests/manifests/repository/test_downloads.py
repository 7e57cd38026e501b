"""Nothing is downloaded and no plugin runs, unless the user asks."""

import shutil
import subprocess
import tarfile
from functools import partial
from http.server import HTTPServer, SimpleHTTPRequestHandler
from pathlib import Path
from threading import Thread

import pytest

from tests.checks.pairs import shop
from tests.manifests.repository.layouts import (
    BASE,
    chart,
    gitops_object,
    read,
    replicas,
    unread,
    write,
)
from tests.support.real_programs import require_program


@pytest.fixture
def server(tmp_path, monkeypatch):
    """Serve a manifest and a chart repository. Yield the URL and the paths that were requested."""
    requests = []

    class Handler(SimpleHTTPRequestHandler):
        def log_message(self, *_):
            requests.append(self.path)

    index = "apiVersion: v1\nentries: {db: [{name: db, version: 1.0.0, urls: [db.tgz]}]}"
    write(chart("../db") | {"../index.yaml": index, "../far.yaml": shop().replace("shop", "far")})
    with tarfile.open("../db.tgz", "w:gz") as packed:
        packed.add("../db", "db")
    monkeypatch.setenv("NO_PROXY", "127.0.0.1")
    with HTTPServer(("127.0.0.1", 0), partial(Handler, directory=tmp_path)) as running:
        Thread(target=running.serve_forever, args=(0.01,), daemon=True).start()
        yield f"http://127.0.0.1:{running.server_port}", requests
        running.shutdown()


@pytest.mark.slow
@pytest.mark.parametrize(
    "field",
    [
        "bases: ['URL/far.yaml']",
        "Components: ['URL/team/repo.git//part?ref=v1']",
        "patches: [{path: 'URL/far.yaml'}]",
        "configMapGenerator: [{name: a, files: ['key=URL/far.yaml']}]",
        "helmCharts: [{name: db, repo: 'URL'}]",
        """transformers: ["{apiVersion: builtin, kind: PatchTransformer, path: 'URL/far.yaml'}"]""",
    ],
)
def test_a_remote_reference_in_a_base_is_not_fetched(kustomize, server, field):
    url, requests = server
    base = {"base/kustomization.yaml": f"resources: [shop.yaml]\n{field.replace('URL', url)}"}
    found = read(BASE | base | {"prod/kustomization.yaml": "resources: [../base]"})
    assert unread(found) == {"kustomization prod": "unavailable"} and not requests


@pytest.mark.slow
def test_a_remote_resource_is_skipped_or_fetched_on_request(kustomize, server):
    files = BASE | {"base/kustomization.yaml": f"resources: [shop.yaml, '{server[0]}/far.yaml']"}
    files["base/kustomization.yaml"] += "\npatches: [{path: size.yaml}]"
    files["base/size.yaml"] = shop("replicas: 3") + shop("replicas: 3").replace("shop", "far")
    found = read(files, skip_remote=True)
    assert replicas(found) == [{"default/shop": 3}]
    assert unread(found) == {"kustomization base": "excluded"}
    assert replicas(read({}, download=True)) == [{"default/shop": 3, "default/far": 3}]


@pytest.mark.slow
def test_a_remote_dependency_counts_only_if_it_is_enabled(helm, server):
    url, requests = server
    needs = f"dependencies: [{{name: db, version: 1.x, repository: '{url}', condition: db.use}}]"
    schema = {"web/values.schema.json": f'{{"$ref": "{url}/schema.json"}}', "../schema.json": "{}"}
    found = read(chart("web", needs) | schema)
    assert replicas(found) == [{"default/web-web": 2}] and not requests
    assert unread(found) == {"chart web": "unavailable"}
    assert replicas(read({}, download=True)) == [{"default/web-web": 2, "default/web-db": 2}]
    assert not Path("web/charts").exists()
    assert not unread(read({"web/values.yaml": "db: {use: false}"}))


@pytest.mark.slow
def test_a_downloaded_chart_is_located_at_its_release(helm, server):
    spec = "chart: {spec: {chart: db, sourceRef: {kind: HelmRepository, name: web}}}"
    text = gitops_object("HelmRepository", f"url: '{server[0]}'") + gitops_object(
        "HelmRelease", spec
    )
    assert unread(read({"db.yaml": text})) == {"HelmRelease ops/web": "unavailable"}
    assert not server[1]
    (place,) = read({}, download=True).environments[0].manifests().places
    assert (place.file, place.line, place.template) == ("db.yaml", 6, "db/templates/shop.yaml")


def commit_other(tmp_path, files):
    """Return the URL of a new Git repository beside the checked one."""
    write({f"../other/{name}": text for name, text in files.items()})
    for command in ("init", "add .", "-c user.name=a -c user.email=a@example.com commit -m a"):
        subprocess.run(["git", *command.split()], cwd="../other", check=True, capture_output=True)
    return (tmp_path / "other").as_uri()


@pytest.fixture
def other_repository(tmp_path, monkeypatch):
    monkeypatch.delenv("GIT_ALLOW_PROTOCOL", raising=False)
    return commit_other(tmp_path, BASE)


def application(url):
    return {"app.yaml": gitops_object("Application", f"source: {{repoURL: '{url}', path: base}}")}


@pytest.mark.slow
def test_another_repository_is_cloned_or_mapped(kustomize, other_repository, monkeypatch):
    url = other_repository
    monkeypatch.setenv("GIT_ALLOW_PROTOCOL", "file")
    assert unread(read(application(url))) == {"Application ops/web": "unavailable"}
    assert replicas(read({}, download=True)) == [{"default/shop": 2}]
    assert replicas(read({}, sources={url: "../other"})) == [{"default/shop": 2}]


@pytest.mark.parametrize(
    "layout",
    [
        application,
        lambda url: application(url.removeprefix("file://")),
        lambda url: {"web/kustomization.yaml": f"resources: ['{url}//base']"},
    ],
)
def test_download_does_not_clone_a_local_repository(kustomize, other_repository, layout):
    found = read(layout(other_repository), download=True)
    assert replicas(found) == [] and "a local Git repository" in found.unread[0].reason


@pytest.mark.parametrize("scheme", ["file://", ""])
def test_download_does_not_load_a_schema_from_outside(helm, tmp_path, scheme):
    schemas = {
        "web/values.schema.json": f'{{"$ref": "{scheme}{tmp_path}/schema.json"}}',
        "../schema.json": '{"required": ["private"]}',
    }
    reasons = [each.reason for each in read(chart("web") | schemas, download=True).unread]
    assert reasons == ["web/values.schema.json refers to a file outside the repository"]


@pytest.fixture
def outside_schema(tmp_path):
    """Return a schema that needs a file outside the repository, which no values satisfy."""
    write({"../private.json": '{"required": ["private"]}'})
    return f'{{"$ref": "{(tmp_path / "private.json").as_uri()}"}}'


@pytest.mark.slow
def test_a_schema_on_a_server_cannot_name_a_local_file(helm, server, outside_schema):
    url, requests = server
    schemas = {"web/values.schema.json": f'{{"$ref": "{url}/a.json"}}', "../a.json": outside_schema}
    found = read(chart("web") | schemas, download=True)
    assert replicas(found) == [{"default/web-web": 2}] and not found.unread and not requests


@pytest.mark.slow
@pytest.mark.parametrize("is_outside", [False, True])
def test_kustomize_applies_only_the_own_schema_of_a_downloaded_chart(
    helm, kustomize, server, outside_schema, is_outside
):
    write({"../db/values.schema.json": outside_schema if is_outside else '{"required": ["own"]}'})
    with tarfile.open("../db.tgz", "w:gz") as packed:
        packed.add("../db", "db")
    entry = f"name: db, releaseName: a, version: 1.0.0, repo: '{server[0]}'"
    found = read({"web/kustomization.yaml": f"helmCharts: [{{{entry}}}]"}, download=True)
    assert replicas(found) == [{"default/a-db": 2}] * is_outside
    assert ["the schema" in each.reason for each in found.unread] == [True] * (not is_outside)


@pytest.mark.costly
def test_the_chart_of_a_remote_base_cannot_name_a_local_file(
    helm, kustomize, outside_schema, tmp_path, monkeypatch
):
    monkeypatch.setenv("GIT_ALLOW_PROTOCOL", "file")
    charts = "helmCharts: [{name: db, releaseName: %s}]"
    base = {"kustomization.yaml": charts % "far", "charts/db/values.schema.json": outside_schema}
    url = commit_other(tmp_path, chart("charts/db") | base)
    files = {"web/kustomization.yaml": f"resources: ['{url}']\n{charts % 'own'}"}
    found = read(chart("web/charts/db") | files, download=True)
    assert replicas(found) == [{"default/far-db": 2, "default/own-db": 2}]


@pytest.mark.slow
def test_a_plugin_runs_only_on_request(kustomize, tmp_path):
    function = "annotations: {config.kubernetes.io/function: 'exec: {path: ./run.sh}'}"
    files = BASE | {
        "base/kustomization.yaml": "resources: [shop.yaml]\ntransformers: [grow.yaml]",
        "base/grow.yaml": f"apiVersion: a.b/v1\nkind: Grow\nmetadata: {{name: a, {function}}}",
        "base/run.sh": f"#!/bin/sh\ntouch {tmp_path}/ran\nsed 's/replicas: 2/replicas: 3/'",
    }
    assert unread(read(files)) == {"kustomization base": "unavailable"}
    assert not (tmp_path / "ran").exists()
    if shutil.which("kustomize"):  # kubectl cannot run executables
        assert replicas(read({}, plugins=True)) == [{"default/shop": 3}]


@pytest.mark.slow
def test_kubectl_builds_an_overlay_if_kustomize_is_missing(tmp_path, monkeypatch):
    (tmp_path / "bin").mkdir()
    (tmp_path / "bin/kubectl").symlink_to(require_program("kubectl"))
    monkeypatch.setenv("PATH", str(tmp_path / "bin"))
    overlay = "resources: [../base]\nreplicas: [{name: shop, count: 3}]"
    files = BASE | {"overlay/kustomization.yaml": overlay}
    assert replicas(read(files)) == [{"default/shop": 3}]
    assert replicas(read({}, plugins=True)) == [{"default/shop": 3}]


REMOTE_BASE = "https://example.invalid/base"


@pytest.mark.slow
@pytest.mark.parametrize(
    ("field", "left_out"),
    [
        (f"patches: [{{path: '{REMOTE_BASE}/patch.yaml'}}]", "patch.yaml is remote"),
        (f"openapi: {{path: '{REMOTE_BASE}/api.json'}}", "api.json is remote"),
        ("transformers: [own.yaml, count.yaml]", "a transformer in base/count.yaml is not applied"),
        ("transformers: [patch.yaml, count.yaml]", "a transformer in base/patch.yaml is not"),
    ],
)
def test_skip_remote_builds_the_rest_of_a_kustomization(kustomize, field, left_out):
    head = "apiVersion: builtin\nmetadata: {name: %s}\nkind: %sTransformer\n"
    count = "replica: {name: %s, count: 5}\nfieldSpecs: [{kind: Deployment, path: spec/replicas}]"
    patch = "patch: '{apiVersion: apps/v1, kind: Deployment, metadata: {name: far}}'"
    files = {
        "base/kustomization.yaml": f"resources: [shop.yaml, '{REMOTE_BASE}']\n{field}",
        "base/own.yaml": head % ("own", "ReplicaCount") + count % "shop",
        "base/count.yaml": head % ("far", "ReplicaCount") + count % "far",
        "base/patch.yaml": head % ("patch", "Patch") + patch,
    }
    found = read(BASE | files, "base/kustomization.yaml", skip_remote=True)
    assert replicas(found) == [{"default/shop": 5 if "own" in field else 2}]
    assert unread(found) == {"kustomization base": "excluded"}
    assert any(left_out in each.reason for each in found.unread)
