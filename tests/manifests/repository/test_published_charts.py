"""A chart dependency that is named by its registry is taken from the repository, if it is there."""

import pytest

from tests.manifests.repository.layouts import chart, read, replicas, unread, write
from tests.manifests.repository.test_argo_cd import commit, findings
from wavetank.cli import main
from wavetank.manifests.repository.chart_versions import satisfies


def dependency(name, version):
    entry = f"name: {name}, version: '{version}', repository: 'oci://registry.example.com/charts'"
    return f"dependencies: [{{{entry}}}]\n"


def library(version, size, folder="charts/common", more=""):
    head = f"apiVersion: v2\nname: common\ntype: library\nversion: {version}\n"
    return {
        f"{folder}/Chart.yaml": head + more,
        f"{folder}/templates/_size.tpl": f'{{{{ define "size" }}}}{size}{{{{ end }}}}',
    }


WEB = chart("charts/web", dependency("common", "0.3.*"), 'include "size" .')

CONSTRAINTS = [
    ("1.2.3", "1.2.3 v1.2.3 1.2.3+build", "1.2.4 1.2.3-rc.1"),
    ("0.3.*", "0.3.0 0.3.16", "0.4.0 0.2.9 0.3.1-rc.1"),
    ("1.x.x", "1.0.0 1.9.9", "2.0.0"),
    ("1.2", "1.2.0 1.2.9", "1.3.0"),
    ("*", "0.0.1 9.0.0", "1.0.0-rc.1"),
    ("~1.2.3", "1.2.3 1.2.10", "1.2.2 1.3.0"),
    ("~1", "1.9.0", "2.0.0"),
    ("^1.2.3", "1.2.3 1.10.0", "1.2.2 2.0.0"),
    ("^0.2.3", "0.2.9", "0.3.0"),
    ("^0.0.3", "0.0.3", "0.0.4"),
    ("^0", "0.9.0", "1.0.0"),
    (">= 1.2, <2", "1.2.0 1.99.0", "1.1.9 2.0.0"),
    (">1.2 <=2.1", "1.3.0 2.1.9", "1.2.9 2.2.0"),
    ("1.2 - 1.4.5 || 3.x", "1.4.5 3.1.0", "1.4.6 2.0.0"),
    (">=1.0.0-0", "1.0.0-rc.1 2.0.0", "0.9.0"),
    (">1.0.0-rc.2", "1.0.0-rc.10 1.0.0", "1.0.0-rc.1"),
    ("!=1.2.x", "1.3.0", "1.2.5"),
    ("latest", "", "1.0.0"),
]


@pytest.mark.parametrize(("constraint", "inside", "outside"), CONSTRAINTS)
def test_version_constraints(constraint, inside, outside):
    versions = [*inside.split(), *outside.split()]
    assert [each for each in versions if satisfies(each, constraint)] == inside.split()


@pytest.mark.slow
@pytest.mark.parametrize("path", [".", "charts/web"])
def test_the_highest_matching_version_stands_in(helm, path):
    others = library("0.3.2", 4, "v1/common") | library("0.4.0", 5, "next/common")
    found = read(WEB | library("0.3.16", 3) | others, path)
    assert replicas(found) == [{"default/web-web": 3}] and not unread(found)


def test_the_stand_in_is_said_to_be_assumed(helm):
    lock = {"charts/web/Chart.lock": "dependencies: [{name: common, version: 0.3.1}]"}
    (found,) = findings(WEB | library("0.3.16", 3) | lock)
    assert (found.type.id, found.weight.label) == ("chart-dependency-assumed", "note")
    assert "charts/common (version 0.3.16) is assumed" in found.story[0]
    assert "Chart.lock names version 0.3.1" in found.story[0]
    assert found.all_triggers == ["common"]


@pytest.mark.slow
@pytest.mark.parametrize(
    "other",
    [library("0.4.0", 3), library("0.3.1", 3, more=dependency("common", "0.3.1"))],
    ids=["another version", "a wrapper"],
)
def test_another_chart_of_that_name_does_not_stand_in(helm, other):
    assert unread(read(WEB | other)) == {"chart charts/web": "unavailable"}


@pytest.mark.slow
def test_a_published_application_chart_is_located_and_also_checked_alone(helm):
    found = read(chart("charts/all", dependency("db", "^1")) | chart("charts/db"))
    assert replicas(found) == [{"default/all-all": 2, "default/all-db": 2}, {"default/db-db": 2}]
    files = {each.name: each.place.file for each in found.environments[0].documents}
    assert files["all-db"] == "charts/db/templates/shop.yaml"


@pytest.mark.costly
def test_a_change_to_the_library_is_checked_in_its_users(helm, capsys):
    commit(WEB | library("0.3.16", 0))
    write(library("0.3.17", "0\n  minReadySeconds: 1"))
    assert main(["check", ".", "--base=HEAD", "--steps=1", "--jobs=1", "--no-save"]) == 0
    out = capsys.readouterr().out
    assert "edited: Deployment default/web-web" in out and "assumed: charts/common (version" in out


@pytest.mark.parametrize(
    ("name", "is_skipped"),
    [("_index.md.gotmpl", False), ("README.gotmpl", False), ("web.yaml.gotmpl", True)],
)
def test_a_documentation_template_is_no_input(name, is_skipped):
    found = read({f"site/{name}": "{{ .Title }}\napiVersion: v1\nkind: Secret\n"})
    assert bool(unread(found)) == is_skipped
