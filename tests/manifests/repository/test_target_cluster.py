"""The stated cluster reaches Helm from the command line, the configuration file and a machine."""

import json
import re
from pathlib import Path

import pytest

from tests.checks.pairs import SERVICE
from tests.manifests.repository.layouts import URL, chart, gitops_object, read, replicas, write
from tests.manifests.test_newer_fields import autoscaler
from tests.support.apart import run_pytest_in_fork
from wavetank.cli import main
from wavetank.core.errors import BadInput
from wavetank.engine.acceptance.config_file import read_config
from wavetank.manifests.target_cluster import TargetCluster, parse_api_versions, parse_kube_version
from wavetank.stateful import KubeMachine, ReadOptions
from wavetank.stateful.options.setup import load_machine_setup

MINOR = ".Capabilities.KubeVersion.Minor"
PICKY = chart(more='kubeVersion: ">=1.37.0-0"') | {
    "chart/templates/needs.yaml": '{{ if not (.Capabilities.APIVersions.Has "a.io/v1") }}'
    '{{ fail "install a.io" }}{{ end }}',
}
NODE = """
apiVersion: v1
kind: Node
metadata: {name: n1}
status: {allocatable: {cpu: "8", memory: 8Gi, pods: "9"}}
"""


def has(api):
    return f'ternary 1 0 (.Capabilities.APIVersions.Has "{api}")'


def count(repository):
    ((found,),) = (each.values() for each in replicas(repository))
    return found


@pytest.mark.parametrize(
    "text", ["1.37", "v1.37", "1.37.3", "v1.37.3-gke.1", "1.37+", "1.38.0+k3s1"]
)
def test_the_versions_of_helm_are_accepted(text):
    assert TargetCluster(parse_kube_version(text, "flag")).accepted_release == "1.37"


@pytest.mark.parametrize("text", ["1", "latest", "1.x", ">=1.37", "01.37", "1.37 --debug", 1.37])
def test_another_version_is_an_error(text):
    with pytest.raises(BadInput, match="flag: expected"):
        parse_kube_version(text, "flag")


def test_apis_are_repeated_or_separated_by_commas():
    assert parse_api_versions(["a.io/v1,v1/Pod", "", "a.io/v1"], "flag") == ("a.io/v1", "v1/Pod")
    for wrong in (['"a'], [1], {"a": "b"}):
        with pytest.raises(BadInput, match="flag: expected GROUP/VERSION"):
            parse_api_versions(wrong, "flag")


def test_only_another_release_gets_a_note():
    assert not TargetCluster("v1.36.4", ("a.io/v1",)).describe_difference()
    assert "validation and the simulation follow 1.36" in TargetCluster("1.4").describe_difference()
    assert "with the API of 1.37" in TargetCluster("1.40").describe_difference()


@pytest.mark.slow
@pytest.mark.parametrize(
    ("template", "options", "expected"),
    [
        (MINOR, {}, 36),
        (MINOR, {"kube_version": "v1.29.4-eks-1"}, 29),
        (has("policy/v1beta1"), {"api_versions": ("policy/v1beta1",)}, 1),
        (has("resource.k8s.io/v1/DeviceTaintRule"), {}, 0),
        (has("resource.k8s.io/v1/DeviceTaintRule"), {"kube_version": "1.37"}, 1),
    ],
)
def test_a_chart_sees_the_cluster(helm, template, options, expected):
    assert count(read(chart(replicas=template), **options)) == expected


@pytest.mark.slow
@pytest.mark.parametrize(
    ("template", "own", "expected"),
    [
        (MINOR, "releaseName: web", 37),
        (MINOR, "kubeVersion: 1.30.0", 30),
        (has("a.io/v1"), "kubeVersion: 1.30.0", 1),
        (has("a.io/v1"), "apiVersions: [b.io/v1]", 0),
    ],
)
def test_the_values_of_an_application_win(helm, template, own, expected):
    source = f"source: {{repoURL: '{URL}', path: chart, helm: {{{own}}}}}"
    files = chart(replicas=template) | {"app.yaml": gitops_object("Application", source)}
    assert count(read(files, kube_version="1.37", api_versions=("a.io/v1",))) == expected


@pytest.mark.slow
@pytest.mark.parametrize(("own", "expected"), [("", 38), (", kubeVersion: 1.30.0", 31)])
def test_the_charts_of_a_kustomization_see_the_cluster(helm, kustomize, own, expected):
    files = chart("app/charts/web", replicas=f"add {MINOR} ({has('a.io/v1')})")
    files["app/kustomization.yaml"] = f"helmCharts: [{{name: web, releaseName: web{own}}}]"
    assert count(read(files, "app", kube_version="1.37", api_versions=("a.io/v1",))) == expected


@pytest.mark.slow
@pytest.mark.parametrize(
    "command",
    [
        "check chart --quick --no-questions --no-save",
        "feasible chart node.yaml",
        "whatif scale chart-chart 1 chart node.yaml --plan-only",
        "hunt chart --steps 20 --no-save",
        "serve chart --port 0",
    ],
)
def test_each_command_takes_the_options_and_names_the_model_once(helm, capfd, command):
    write(PICKY | {"node.yaml": NODE})
    end = ["--", "true"] if command.startswith("serve") else []
    assert main([*command.split(), "--kube-version", "1.37", *end]) in (2, 3)
    capfd.readouterr()
    assert main([*command.split(), "--kube-version", "1.37", "-a", "b.io/v1,a.io/v1", *end]) == 0
    assert "".join(capfd.readouterr()).count("follows 1.36") == 1


def settings(text):
    write({".wavetank.yaml": text})
    return read_config(Path(".wavetank.yaml")).reading.target_cluster


def test_the_configuration_file_states_the_cluster_since_version_4():
    found = settings("version: 4\nkube-version: 1.30\napi-versions: [a.io/v1, 'b.io/v1,v1/Pod']")
    assert found == TargetCluster("1.30", ("a.io/v1", "b.io/v1", "v1/Pod"))
    assert settings("version: 3\nnamespace: prod") == TargetCluster()
    with pytest.raises(BadInput, match="line 2: kube-version needs the line `version: 4`"):
        settings("version: 3\nkube-version: '1.37'")
    with pytest.raises(BadInput, match="line 2: kube-version: expected a version"):
        settings("version: 4\nkube-version: newest")


@pytest.mark.slow
def test_the_command_line_overrides_the_version_of_the_file_and_adds_apis(helm, capsys):
    write(PICKY | {".wavetank.yaml": "version: 4\nkube-version: 1.30\napi-versions: a.io/v1"})
    flags = (
        "--kube-version=1.37",
        "--api-versions=b.io/v1",
        "--quick",
        "--no-questions",
        "--format=json",
    )
    assert main(["check", "chart", "--no-save", *flags]) == 0
    assert json.loads(capsys.readouterr().out)["kube_version"] == "1.37"


@pytest.mark.slow
@pytest.mark.parametrize(
    "options",
    [
        {"kube_version": "1.37", "api_versions": "a.io/v1"},
        {"read_options": ReadOptions(kube_version="1.37", api_versions=("a.io/v1",))},
        {"read_options": ReadOptions(api_versions=("a.io/v1",)), "kube_version": "1.37"},
    ],
)
def test_a_machine_states_its_cluster(helm, options):
    write(PICKY)
    setup = load_machine_setup(type("Shop", (KubeMachine,), {"manifests": "chart", **options}))
    assert [each.kind for each in setup.start.config.objects] == ["Deployment"]
    assert sum("follows 1.36" in each for each in setup.notes) == 1


def test_a_version_that_states_no_cluster_is_an_error_even_if_the_machine_reads_it():
    write({"node.yaml": NODE})

    class Own(KubeMachine):
        manifests = str(Path("node.yaml").absolute())
        kube_version = "stable"
        channel = kube_version.upper()

    with pytest.raises(BadInput, match="Own: kube_version: expected a version"):
        load_machine_setup(Own)


FAILING_TEST = """
from wavetank.stateful import requests_succeed

def test_rollout(tank_simulation):
    options = {"kube_version": "1.37", "api_versions": ["a.io/v1"]}
    cluster = tank_simulation("chart", durations={"endpoints": 2}, **options)
    cluster.claim(requests_succeed("shop"))
    cluster.kubectl.set_image("chart-chart", "shop:2")
    cluster.run_for(5)
"""


@pytest.mark.costly
def test_a_failure_for_a_stated_cluster_has_a_patch_and_replays(helm, wavetank):
    scaler = json.dumps(autoscaler()).replace('"web"', '"chart-chart"')
    templates = {"chart/templates/front.yaml": SERVICE, "chart/templates/scaler.yaml": scaler}
    hook = "lifecycle: {{ toJson .Values.lifecycle }}"
    deployment = PICKY["chart/templates/shop.yaml"]
    templates["chart/templates/shop.yaml"] = re.sub(
        r"( +)image: .*", rf"\g<0>\n\1{hook}", deployment
    )
    templates["chart/values.yaml"] = "replicas: 2\nlifecycle: {}\n"
    write(PICKY | templates | {"test_app.py": FAILING_TEST})
    result = run_pytest_in_fork(Path.cwd(), "--tank-fix-seconds=3600")
    result.assert_outcomes(failed=1)
    report = result.stdout.str().partition("short test summary")[0]  # in CI, that repeats it
    assert report.count("follows 1.36") == 1
    assert "preStop" in Path("traces/fixes.patch").read_text()
    (trace,) = Path("traces").absolute().rglob("*.json")
    done = wavetank("replay", str(trace))
    assert "steps replayed" in done.stdout and "drift" not in done.stdout
