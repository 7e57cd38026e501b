"""Which files belong to a chart, and which dependency an alias names."""

import json
import subprocess
from pathlib import Path

import pytest

from tests.checks.pairs import shop
from tests.manifests.repository.layouts import chart, read, replicas, unread, write
from wavetank.manifests.file_tree import FileTree
from wavetank.manifests.repository.discovery import read_repository
from wavetank.manifests.repository.helm_ignore import HelmIgnore

pytestmark = pytest.mark.slow

ONLY_THE_CHART = [{"default/chart-chart": 2}]


def dependencies(*entries):
    return "dependencies:\n" + "".join(f"- {{{each}}}\n" for each in entries)


def templates_by_name(repository):
    (environment,) = repository.environments
    return {each.name: each.place.file for each in environment.documents}


def test_an_alias_may_be_the_name_of_another_dependency(helm):
    needs = dependencies(
        "name: store, alias: orders, version: 1.0.0, repository: 'file://../store'",
        "name: old, alias: store, version: 1.0.0, repository: 'file://../old'",
    )
    found = read(chart("web", needs) | chart("store", replicas=3) | chart("old", replicas=4))
    assert replicas(found) == [
        {"default/web-web": 2, "default/web-orders": 3, "default/web-store": 4}
    ]
    assert templates_by_name(found)["web-orders"] == "store/templates/shop.yaml"
    assert templates_by_name(found)["web-store"] == "old/templates/shop.yaml"


def test_an_aliased_chart_in_charts_is_located_in_its_own_templates(helm):
    needs = dependencies(
        "name: a, alias: b, version: 1.0.0",
        "name: b, alias: a, version: 1.0.0",
    )
    found = templates_by_name(
        read(chart("web", needs) | chart("web/charts/a") | chart("web/charts/b"))
    )
    assert found["web-b"] == "web/charts/a/templates/shop.yaml"
    assert found["web-a"] == "web/charts/b/templates/shop.yaml"


def test_two_aliases_may_be_two_versions_of_one_chart(helm):
    needs = dependencies(
        "name: db, alias: one, version: 1.0.0, repository: 'file://../v1/db'",
        "name: db, alias: two, version: 2.0.0, repository: 'file://../v2/db'",
    )
    files = chart("web", needs) | chart("v1/db", replicas=3) | chart("v2/db", replicas=4)
    files["v2/db/Chart.yaml"] = files["v2/db/Chart.yaml"].replace("1.0.0", "2.0.0")
    assert replicas(read(files)) == [
        {"default/web-web": 2, "default/web-one": 3, "default/web-two": 4}
    ]


def test_a_local_dependency_is_packaged_without_its_ignored_files(helm):
    needs = dependencies("name: db, version: 1.0.0, repository: 'file://../db'")
    ignored = {"db/.helmignore": "draft.yaml", "db/templates/draft.yaml": shop()}
    found = read(chart("web", needs) | chart("db") | ignored)
    assert replicas(found) == [{"default/web-web": 2, "default/web-db": 2}]


@pytest.mark.parametrize(
    ("file", "rules", "left_out"),
    [
        ("test/unit/shop.yaml", "", "test"),
        ("more/golden/shop.yaml", "", "more/golden"),
        ("shop.golden.yaml", "", "shop.golden.yaml"),
        ("expected/a/shop.yaml", "expected/", "expected"),
        ("shop.out.yaml", "\ufeff*.out.yaml \r\n", "shop.out.yaml"),
    ],
)
def test_test_data_and_ignored_files_of_a_chart_are_no_manifests(helm, file, rules, left_out):
    found = read(chart() | {f"chart/{file}": shop(), "chart/.helmignore": rules})
    assert replicas(found) == ONLY_THE_CHART
    assert unread(found) == {f"path chart/{left_out}": "excluded"}


@pytest.mark.costly
def test_an_ignored_file_is_checked_if_it_is_named_or_deployed(helm, kustomize):
    write(chart() | {"chart/extra/shop.yaml": shop(), "chart/.helmignore": "extra"})

    def names(*paths):
        return {name for each in replicas(read_repository(paths)) for name in each}

    assert "default/shop" not in names("chart")
    assert "default/shop" in names("chart", "chart/extra")
    assert "default/shop" in names("chart", "chart/extra/shop.yaml")
    write({"chart/extra/kustomization.yaml": "resources: [shop.yaml]"})
    assert "default/shop" in names("chart")


def test_an_ignored_values_file_is_still_an_environment(helm):
    files = {"chart/values-prod.yaml": "replicas: 4", "chart/.helmignore": "values-*.yaml"}
    assert {"default/chart-chart": 4} in replicas(read(chart() | files))


FILES = ("a.txt", "b.txt", "!.txt", "*.txt", "d/a.txt", "d/e/b.txt", "e/d", "e/a.md", "# a")
LISTING = "kind: List\nfiles: [{{ range $name, $_ := .Files }}{{ quote $name }}, {{ end }}null]"


@pytest.mark.costly
@pytest.mark.parametrize(
    "rules",
    [
        "a.txt",
        "/a.txt",
        "d",
        "d/",
        "d/*.txt",
        "/d/e/",
        "e/b.txt",
        "?.md\r\n  b.txt  \r\n# a",
        "[^a].txt",
        "[!a].txt",
        "[a-b].txt",
        r"\*.txt",
        "./a.txt",
        "![Ctl]*\n*.md",
        "a.txt\n![Ctlabd]*",
    ],
)
def test_the_ignored_files_are_those_that_helm_leaves_out(helm, rules):
    write({f"chart/{name}": "" for name in FILES})
    write({"chart/Chart.yaml": chart()["chart/Chart.yaml"], "chart/templates/list.yaml": LISTING})
    Path("chart/.helmignore").write_bytes(rules.encode())
    output = subprocess.check_output(["helm", "template", "chart"], text=True)
    loaded = json.loads(output.partition("files:")[2])
    ignore = HelmIgnore.of_chart(FileTree(), "chart")
    assert {name for name in FILES if not ignore.ignored_part(name)} == {*FILES} & {*loaded}
