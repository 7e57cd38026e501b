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


def test_a_downloaded_chart_is_located_at_its_release(helm, server):
    spec = "chart: {spec: {chart: db, sourceRef: {kind: HelmRepository, name: web}}}"
    text = gitops_object("HelmRepository", f"url: '{server[0]}'") + gitops_object(
        "HelmRelease", spec
    )
    assert unread(read({"db.yaml": text})) == {"HelmRelease ops/web": "unavailable"}
    assert not server[1]
    (place,) = read({}, download=True).environments[0].manifests().places
    assert (place.file, place.line, place.template) == ("db.yaml", 6, "db/templates/shop.yaml")


def test_another_repository_is_cloned_or_mapped(tmp_path):
    url = (tmp_path / "other").as_uri()
    source = f"source: {{repoURL: '{url}', path: k8s}}"
    write({"../other/k8s/shop.yaml": shop(), "app.yaml": gitops_object("Application", source)})
    for command in ("init", "add .", "-c user.name=a -c user.email=a@example.com commit -m a"):
        subprocess.run(["git", *command.split()], cwd="../other", check=True, capture_output=True)
    assert unread(read({})) == {"Application ops/web": "unavailable"}
    assert replicas(read({}, download=True)) == [{"default/shop": 2}]
    assert replicas(read({}, sources={url: "../other"})) == [{"default/shop": 2}]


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
