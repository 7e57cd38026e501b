"""Kustomizations and charts that nothing else deploys."""

from pathlib import Path

import pytest

from tests.checks.pairs import SERVICE, THREE, shop
from tests.manifests.repository.layouts import BASE, chart, read, replicas, unread, write
from wavetank.cli import main
from wavetank.core.errors import BadInput
from wavetank.core.settings.namespaces import use_default_namespace
from wavetank.manifests.dump import read_dump
from wavetank.manifests.file_tree import FileTree
from wavetank.manifests.repository import Renderer
from wavetank.manifests.repository.discovery import read_repository

COMPONENT = "apiVersion: kustomize.config.k8s.io/v1alpha1\nkind: Component\n"
OVERLAYS = BASE | {
    "large/kustomization.yaml": COMPONENT + "patches: [{path: size.yaml}]",
    "large/size.yaml": shop("replicas: 5").partition("  selector")[0],
    "dev/kustomization.yaml": "namespace: dev\nresources: [../base]",
    "prod/kustomization.yaml": "namespace: prod\nresources: [../base]\ncomponents: [../large]",
}


@pytest.mark.slow
def test_overlays_are_separate_and_their_base_is_not_judged(kustomize):
    found = read(OVERLAYS)
    assert replicas(found) == [{"dev/shop": 2}, {"prod/shop": 5}] and not unread(found)
    (place,) = found.environments[0].manifests().places
    assert (place.file, place.tree.line_of("spec.replicas")) == ("base/shop.yaml", 6)
    assert {str(p): p.read_text() for p in Path().rglob("*") if p.is_file()} == OVERLAYS


@pytest.mark.slow
@pytest.mark.parametrize("kind", ["StatefulSet", "Job"])
def test_an_overlay_that_changes_the_kind_is_an_alternative(kustomize, kind):
    change = f"- {{op: replace, path: /kind, value: {kind}}}"
    plain = "namespace: shop\nresources: [../base]\n"
    changed = plain + f"patches: [{{target: {{kind: Deployment}}, patch: '{change}'}}]"
    found = read(BASE | {"a/kustomization.yaml": plain, "b/kustomization.yaml": changed})
    assert [[d.kind for d in e.documents] for e in found.environments] == [["Deployment"], [kind]]


@pytest.mark.costly
def test_overlays_are_combined_only_on_request(kustomize):
    files = {"db/kustomization.yaml": "namespace: dev\nresources: [db.yaml]"}
    assert len(replicas(read(OVERLAYS | files | {"db/db.yaml": shop().replace("shop", "db")}))) == 3
    assert replicas(read_repository(["dev", "db"])) == [{"dev/shop": 2, "dev/db": 2}]


def renaming_overlay(folder, has_own_labels):
    name = Path(folder).name
    base = "../" * len(Path(folder).parts) + "base"
    labels = f"labels: [{{pairs: {{part: {name}}}, includeSelectors: true}}]"
    text = f"namespace: shop\nnameSuffix: -{name}\nresources: [{base}]\n"
    return {f"{folder}/kustomization.yaml": text + (labels if has_own_labels else "")}


@pytest.mark.slow
@pytest.mark.parametrize(
    ("folders", "has_own_labels", "environments"),
    [
        (["overlays/eu", "overlays/us"], False, 2),
        (["overlays/eu", "overlays/us"], True, 2),
        (["eu", "us"], False, 2),
        (["dev", "prod"], True, 2),
        (["cache", "queue"], True, 1),
        (["cache/overlays/prod", "queue/overlays/live"], True, 1),
    ],
)
def test_overlays_that_rename_one_base_are_apart_unless_they_are_different_applications(
    kustomize, folders, has_own_labels, environments
):
    write(BASE | {"base/shop.yaml": shop() + SERVICE})
    for each in folders:
        write(renaming_overlay(each, has_own_labels))
    assert len(replicas(read_repository(folders))) == environments
    assert len(replicas(read_repository(["."]))) == environments


@pytest.mark.costly
def test_another_revision_renders_only_what_differs(kustomize, monkeypatch):
    write(OVERLAYS)
    renderer, commands = Renderer(), []
    new, run = read_repository(["."], renderer), renderer.run
    monkeypatch.setattr(renderer, "run", lambda *given: commands.append(given) or run(*given))
    before = OVERLAYS["large/size.yaml"].replace("5", "3").encode()
    tree = FileTree({str(Path("large/size.yaml").resolve()): before})
    old = read_repository(["."], renderer, tree)
    assert replicas(old) == [{"dev/shop": 2}, {"prod/shop": 3}] and len(commands) == 1
    assert old.environments[0].digest == new.environments[0].digest


@pytest.mark.parametrize(
    ("text", "reason"),
    [
        ("resources: [gone.yaml]", "app/gone.yaml does not exist"),
        ("resources: [../../outside.yaml]", "outside the repository"),
        ("resources: [.]", "cycle"),
        ("resources: [", "invalid YAML"),
        ("resurces: [a]", "resurces"),
    ],
)
def test_a_broken_kustomization_spares_the_rest(kustomize, text, reason):
    found = read({"app/kustomization.yaml": text, "other/shop.yaml": shop()})
    assert replicas(found) == [{"default/shop": 2}]
    assert unread(found) == {"kustomization app": "failed"} and reason in found.unread[0].reason


def test_a_missing_tool_is_named(monkeypatch):
    monkeypatch.setenv("PATH", "")
    fixes = {each.fix for each in read(BASE | chart()).unread}
    assert fixes == {"install helm", "install kustomize"}


@pytest.mark.slow
def test_local_dependencies_and_libraries_are_part_of_their_chart(helm):
    needs = (f"- {{name: {n}, version: 1.x, repository: 'file://../{n}'}}\n" for n in ("db", "lib"))
    files = chart("web", "dependencies:\n" + "".join(needs), 'include "size" .')
    files |= chart("db") | chart("web/charts/cache") | chart("lib", "type: library")
    found = read(files | {"lib/templates/_size.tpl": '{{ define "size" }}7{{ end }}'})
    assert replicas(found) == [{"default/web-web": 7, "default/web-db": 2, "default/web-cache": 2}]
    places = found.environments[0].manifests().places
    assert {(each.file, each.tree.line_of("spec.replicas")) for each in places} == {
        (f"{folder}/templates/shop.yaml", 6) for folder in ("web", "db", "web/charts/cache")
    }


@pytest.mark.slow
def test_a_disabled_dependency_is_checked_alone(helm):
    needs = "dependencies: [{name: db, version: 1.x, repository: 'file://../db', condition: use}]"
    found = read(chart("web", needs) | chart("db") | {"web/values.yaml": "use: false"})
    assert replicas(found) == [{"default/db-db": 2}, {"default/web-web": 1}]


@pytest.mark.slow
def test_an_uncommitted_secret_file_spares_the_workloads(kustomize):
    text = "resources: [shop.yaml]\nsecretGenerator: [{name: a, envs: [.env]}]"
    found = read(BASE | {"base/kustomization.yaml": text})
    assert replicas(found) and unread(found) == {"kustomization base": "failed"}
    assert unread(read({}, exclude=(".env",))) == {"kustomization base": "excluded"}


@pytest.mark.slow
def test_each_values_file_is_an_environment(helm):
    files = {"chart/values-dev.yaml": "replicas: 1", "chart/values-prod.yaml": "replicas: 4"}
    assert replicas(read(chart() | files)) == [{"default/chart-chart": n} for n in (1, 4)]


@pytest.mark.slow
@pytest.mark.parametrize(
    ("name", "expected"),
    [
        ("production", [4]),
        ("eu-prd", [4]),
        ("lebanon-prod", [4]),
        ("nonprod", [2, 4]),
        ("nprd", [2, 4]),
        ("pre-production", [2, 4]),
        ("product", [2, 4]),
    ],
)
def test_only_values_for_production_replace_the_defaults(helm, name, expected):
    files = {"chart/values.yaml": "replicas: 2", f"chart/values-{name}.yaml": "replicas: 4"}
    found = replicas(read(chart() | files))
    assert sorted(each["default/chart-chart"] for each in found) == expected


@pytest.mark.slow
def test_required_values_can_be_given(helm):
    (skipped,) = read(chart(replicas='required "set the size" .Values.size')).unread
    assert "set the size" in skipped.reason and "--values" in skipped.fix
    found = read({"mine.yaml": "size: 3"}, values=(("chart", "mine.yaml"),))
    assert replicas(found) == [{"default/chart-chart": 3}] and not unread(found)


@pytest.mark.costly
def test_a_written_test_has_the_values_of_the_configuration_file(helm):
    settings = {".wavetank.yaml": "version: 3\nvalues: {chart: [mine.yaml]}"}
    write(chart() | settings | {"mine.yaml": "replicas: 1", "chart/templates/front.yaml": SERVICE})
    main(["check", "chart", "--write-test", "shop", "--steps=1", "--no-timelines", "--format=json"])
    assert '"values": ["chart=mine.yaml"]' in Path("test_shop.py").read_text()


def test_an_image_tag_that_a_pipeline_sets_is_undecided(helm):
    files = {
        name: text.replace("shop:1", "'shop:{{ .Values.tag }}'") for name, text in chart().items()
    }
    found = read(files)
    assert replicas(found) and "'shop:'" in found.unread[0].reason


def test_a_warning_about_rendered_text_points_to_the_template(helm):
    text = "apiVersion: v1\nkind: ConfigMap\nmetadata: {name: a, name: NAME}"
    files = {f"chart/templates/{name}.yaml": text.replace("NAME", name) for name in "ab"}
    (warning,) = read(chart() | files).environments[0].manifests().warnings
    assert warning.place.file == "chart/templates/a.yaml" and "line" not in warning.message


@pytest.mark.slow
def test_other_commands_render_one_directory(kustomize):
    write(OVERLAYS | {"nodes.yaml": THREE, "dev/kustomization.yaml": "resources: [gone]"})
    found = read_dump(["nodes.yaml", "prod"])
    assert [d.spec.replicas for d in found.of_kind("Deployment")] == [5] and found.of_kind("Node")
    with pytest.raises(BadInput, match="dev/gone does not exist"):
        read_dump(["nodes.yaml", "dev"])


@pytest.mark.costly
@pytest.mark.parametrize(
    ("own", "expected"),
    [("{{ .Release.Namespace }}", "unavailable"), ("", "unavailable"), ("default", "invalid")],
)
def test_duplicate_that_depends_on_the_release_namespace_is_not_invalid(helm, own, expected):
    text = "apiVersion: v1\nkind: ConfigMap\nmetadata: {name: a, namespace: '%s'}\ndata: {a: %s}"
    files = chart() | {
        "chart/templates/a.yaml": text % (own, "b"),
        "chart/templates/b.yaml": text % ("default", "c"),
    }
    assert unread(read(files)) == {"ConfigMap default/a": expected}
    with use_default_namespace("default"):
        assert unread(read(files)) == {"ConfigMap default/a": "invalid"}
    with use_default_namespace("shop"):
        assert bool(unread(read(files))) == (expected == "invalid")
    assert not unread(read(files | {"chart/templates/a.yaml": text % (own, "c")}))
