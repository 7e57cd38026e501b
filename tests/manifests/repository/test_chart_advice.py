"""The advice for a chart that does not render names the option that helps."""

import json
from pathlib import Path

import pytest

from tests.checks.git_inputs import commit, git
from tests.checks.pairs import shop
from tests.manifests.repository.layouts import URL, chart, gitops_object, read
from tests.manifests.repository.test_first_verdict import REQUIRED
from tests.manifests.repository.test_first_verdict import check as check
from tests.manifests.repository.test_first_verdict import follow as follow

pytestmark = [pytest.mark.slow, pytest.mark.usefixtures("helm")]

OTHER = {"k8s/shop.yaml": shop()}
ROUTES = "routes.example.com/v1"
METRICS = "metrics.example.com/v1/Monitor"
NEEDS_OWN_VALUES = chart(replicas=".Values.db.size")


def has(api):
    return f'(.Capabilities.APIVersions.Has "{api}")'


def fails_if(condition):
    return {"chart/templates/a.yaml": f'{{{{ if {condition} }}}}{{{{ fail "no" }}}}{{{{ end }}}}'}


@pytest.mark.parametrize(
    ("files", "options"),
    [
        (chart(more="kubeVersion: '>=1.37.0-0'"), "--kube-version=1.37"),
        (chart(more="kubeVersion: '>=1.37.2'"), "--kube-version=1.37.2"),
        (chart(more="kubeVersion: '>=1.20 <1.31'"), "--kube-version=1.30"),
        (
            fails_if('semverCompare "<1.37" .Capabilities.KubeVersion.Version'),
            "--kube-version=1.37",
        ),
        (
            fails_if(f"or (not {has(ROUTES)}) (and false {has(METRICS)})"),
            f"--api-versions={ROUTES}",
        ),
        (
            fails_if(f"not (and {has(ROUTES)} {has(METRICS)})"),
            f"--api-versions={ROUTES} --api-versions={METRICS}",
        ),
    ],
    ids=["newer", "patch", "older", "template", "one API of two", "two APIs"],
)
def test_the_fix_names_what_the_cluster_lacks(files, options):
    (skipped,) = read(chart() | files).unread
    assert skipped.reason.startswith("helm failed: ") and skipped.fix.endswith(f"pass {options}")


def test_a_cluster_is_not_advised_if_values_are_missing():
    files = chart(more="kubeVersion: '>=1.20'", replicas=REQUIRED)
    files["chart/templates/a.yaml"] = (
        f"# {{{{ {has(ROUTES)} }}}} {{{{ .Capabilities.KubeVersion }}}}"
    )
    (skipped,) = read(files).unread
    assert skipped.fix == "if the chart needs values, pass --values CHART=FILE"


@pytest.mark.parametrize(
    ("helm_options", "helps"), [("{}", True), ("{kubeVersion: '1.30'}", False)]
)
def test_an_option_is_not_advised_if_an_application_overrides_it(helm_options, helps):
    source = f"source: {{repoURL: '{URL}', path: chart, helm: {helm_options}}}"
    files = chart(more="kubeVersion: '>=1.37'") | {"app.yaml": gitops_object("Application", source)}
    repository = read(files)
    assert ("--kube-version" in repository.unread[0].fix) == helps
    assert repository.unchecked_charts == ("chart",)


@pytest.mark.costly
def test_the_next_command_states_the_cluster_and_supplies_the_values(check, follow):
    files = chart(more="kubeVersion: '>=1.37'", replicas=f"{REQUIRED} | len")
    code, out = check(files | fails_if(f"not {has(ROUTES)}") | OTHER)
    assert code == 3 and "--exclude" not in out
    assert f" --kube-version=1.37 --api-versions={ROUTES} --values=chart=" in out.splitlines()[-1]
    code, out = follow(out)
    assert code == 0 and out.splitlines()[-1].startswith("no errors in 2 workloads")
    assert "not checked" not in out.splitlines()[-1]


def test_the_next_command_keeps_a_stated_version(check):
    out = check(chart(more="kubeVersion: '>=1.37'"), "--kube-version=1.35", "--format=json")[1]
    assert json.loads(out)["next_command"] is None


@pytest.mark.costly
def test_the_exclusion_of_a_chart_comes_last_and_is_no_verdict(check):
    code, out = check(NEEDS_OWN_VALUES | OTHER)
    *_, summary, _, first, purpose, last = out.splitlines()
    assert code == 3 and "to get a verdict" not in out
    assert "the chart chart was not checked" in summary
    assert first == "  wavetank check chart --values FILE"
    assert purpose.startswith("to leave out a chart") and last.endswith("--exclude='chart chart'")
    data = json.loads(check({}, "--format=json")[1])
    assert data["next_command"].endswith("--exclude='chart chart'")
    assert data["next_command_omits_chart"] and data["unchecked_charts"] == ["chart"]
    assert data["chart_commands"] == [first.strip()]


def test_the_command_for_a_chart_has_only_what_that_chart_needs(check):
    out = check(NEEDS_OWN_VALUES | chart("legacy", "kubeVersion: '<1.31'"))[1]
    assert "  wavetank check chart --values FILE" in out.splitlines()
    assert "  wavetank check legacy --kube-version=1.30" in out.splitlines()


@pytest.mark.costly
@pytest.mark.parametrize("pattern", ["chart charts/web", "charts/web", "charts"])
def test_a_run_without_a_deployable_chart_says_so_in_its_last_line(check, pattern):
    files = chart("charts/web") | chart("charts/web/charts/db") | OTHER
    code, out = check(files, f"--exclude={pattern}", "--summary=summary.md")
    assert code == 0 and "; the chart charts/web was not checked;" in out.splitlines()[-1]
    assert "was not checked" in Path("summary.md").read_text().splitlines()[0]


def test_a_comparison_names_an_unchecked_chart_if_the_change_touches_it(check):
    git("init")
    commit(chart("charts/web") | chart("charts/db") | OTHER)
    code, out = check({"charts/web/values.yaml": "replicas: 3"}, "--base=HEAD", "--exclude=charts")
    assert code == 0 and "; the chart charts/web was not checked;" in out.splitlines()[-1]


def test_an_upgrade_names_an_unchecked_chart(check):
    code, out = check(chart("charts/web") | OTHER, "--from=k8s", "--exclude=charts")
    assert code == 0 and "; the chart charts/web was not checked;" in out.splitlines()[-1]


def test_examples_libraries_and_charts_with_other_values_are_not_missed():
    files = chart("examples/web") | chart("lib", "type: library") | chart(replicas=REQUIRED)
    repository = read(files | {"chart/values-eu.yaml": "size: 1"}, exclude=("examples", "lib"))
    assert repository.unchecked_charts == ()


@pytest.mark.costly
def test_each_value_that_a_schema_requires_is_named_and_gets_a_placeholder(check, follow):
    names = [f"replicasOfService{n}" for n in range(12)]
    part = {"required": ["count"], "properties": {"count": {"type": ["integer", "null"]}}}
    files = chart() | {
        "chart/values.schema.json": json.dumps({"properties": dict.fromkeys(names, part)}),
        "chart/values.yaml": json.dumps({"replicas": 2} | {name: {"a": 1} for name in names}),
    }
    code, out = check(files)
    assert code == 3 and all(f"/{name}'" in out for name in names)
    assert follow(out)[0] == 0
