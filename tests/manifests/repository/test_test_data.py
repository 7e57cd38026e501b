"""Test data is left out and counted, unless it is named or deployed."""

import pytest

from tests.checks.pairs import shop
from tests.manifests.repository.layouts import (
    BASE,
    URL,
    chart,
    gitops_object,
    read,
    replicas,
    unread,
    write,
)
from wavetank.manifests.repository.discovery import read_repository

SHIPPED = {"k8s/shop.yaml": shop("replicas: 2")}
OTHER = shop("replicas: 5").replace("shop", "other")


def deployments(repository):
    return {name for each in replicas(repository) for name in each}


@pytest.mark.parametrize(
    "top", ["pkg/testdata", "src/test", "tests", "e2e", "a/golden", "overlays/e2e/fixtures"]
)
def test_test_data_is_listed_once_with_a_count(top):
    files = {
        f"{top}/a/other.yaml": OTHER,
        f"{top}/b/kustomization.yaml": "resources: [gone.yaml]",
        f"{top}/c/Chart.yaml": "[",
        f"{top}/response.json": "{}",
    }
    repository = read(SHIPPED | files)
    assert deployments(repository) == {"default/shop"}
    assert unread(repository) == {f"path {top}": "excluded"}
    assert repository.unread[0].reason.startswith("it is test data (3 files)")


@pytest.mark.parametrize(
    "folder", ["overlays/test", "overlays/e2e", "a/env/tests/b", "invalidation", "contests"]
)
def test_a_similar_name_is_no_test_data(folder):
    assert "default/other" in deployments(read(SHIPPED | {f"{folder}/a.yaml": OTHER}))


@pytest.mark.parametrize(
    ("top", "is_left_out"), [("pkg/testdata", True), ("src/test", True), ("e2e", False)]
)
def test_outside_a_git_root_only_reserved_names_are_test_data(top, is_left_out):
    files = {"app/k8s/shop.yaml": shop(), f"app/{top}/other.yaml": OTHER}
    repository = read(files, "app")
    assert ("default/other" not in deployments(repository)) == is_left_out
    assert unread(repository) == ({f"path app/{top}": "excluded"} if is_left_out else {})
    assert "default/other" in deployments(read_repository([f"app/{top}"]))
    assert "default/other" in deployments(read_repository(["app"], only_given=True))


@pytest.mark.parametrize("paths", [["tests/a"], [".", "tests/a"], ["tests/a", "."]])
def test_named_test_data_is_read(paths):
    write(SHIPPED | {"tests/a/other.yaml": OTHER})
    repository = read_repository(paths)
    assert "default/other" in deployments(repository) and not repository.unread


def test_deployed_test_data_is_read():
    application = gitops_object("Application", f"source: {{repoURL: '{URL}', path: tests/a}}")
    repository = read({"app.yaml": application, "tests/a/other.yaml": OTHER})
    assert deployments(repository) == {"default/other"} and not repository.unread


@pytest.mark.slow
def test_a_base_among_test_data_is_read(kustomize):
    files = {f"tests/{name}": text for name, text in BASE.items()}
    repository = read(files | {"prod/kustomization.yaml": "resources: [../tests/base]"})
    assert deployments(repository) == {"default/shop"} and not repository.unread


def test_what_only_a_test_builds_on_is_still_checked():
    files = {"tests/kustomization.yaml": "resources: [../k8s/shop.yaml]"}
    assert deployments(read(SHIPPED | files)) == {"default/shop"}


@pytest.mark.slow
def test_values_for_tests_are_used_only_if_the_chart_needs_them(helm):
    values = {"chart/ci-values.yaml": "{replicas: 7, size: 7}"}
    assert replicas(read(chart() | values)) == [{"default/chart-chart": 2}]
    repository = read(chart(replicas='required "set it" .Values.size'))
    assert replicas(repository) == [{"default/chart-chart": 7}]
    assert unread(repository) == {"chart chart": "excluded"}
    assert "checked with chart/ci-values.yaml" in repository.unread[0].reason
