"""The patch of ``check`` leaves development alone, and heeds the comment on a replica count."""

from pathlib import Path

import pytest

from tests.checks import small_inputs as small
from tests.checks.shared_simulations import report_of as report_of
from tests.checks.shared_simulations import shared_simulations as shared_simulations
from tests.checks.test_patch import as_yaml
from tests.checks.test_patch_gate import PROBED, in_repository, write_chart  # noqa: F401
from tests.manifests.fixes.test_rendered import write
from wavetank.manifests.fixes.patches import build_patch
from wavetank.manifests.fixes.replica_comments import find_replica_warning
from wavetank.manifests.fixes.workload_edits import new_budget_edit
from wavetank.manifests.inventory.prepared_input import read_like_check
from wavetank.manifests.inventory.workloads import all_pod_sources
from wavetank.manifests.repository import ReadOptions
from wavetank.manifests.repository.development_paths import is_development_path

PATCH = Path("traces/fixes.patch")
WEB = as_yaml([small.workload(PROBED, replicas=1), small.service()])


@pytest.mark.parametrize(
    ("path", "expected"),
    [
        ("apps/web/overlays/dev", True),
        ("local-k8s/apps/web", True),
        ("dev-values.yaml", True),
        ("chart/values.ci.yaml", True),
        ("storage/local-path-provisioner", False),
        ("devices/overlays/prod", False),
        ("chart/values-staging.yaml", False),
    ],
)
def test_development_is_recognised_by_a_whole_name(path, expected):
    assert is_development_path(path) is expected


@pytest.mark.costly
def test_a_budget_goes_into_production_and_not_into_development(report_of, kustomize):
    write({"base/web.yaml": WEB, "base/kustomization.yaml": "resources: [web.yaml]\n"})
    write({f"{each}/kustomization.yaml": "resources:\n- ../base\n" for each in ("dev", "prod")})
    report_of(".", "--no-timelines")
    assert "+++ ./prod/kustomization.yaml" in PATCH.read_text()
    assert "./dev/" not in PATCH.read_text()


@pytest.mark.costly
def test_values_for_development_are_patched_only_on_request(report_of, helm):
    write_chart({"replicas": 1, "affinity": {}}, replicas="=replicas")
    write({"chart/values-dev.yaml": "replicas: 1\n"})
    write({"chart/templates/guard.yaml": '{{ $_ := required "size" .Values.replicas }}'})
    write({"chart/values.yaml": "affinity: {}\n"})
    assert "is configured for development" in report_of(".", "--no-timelines")
    assert not PATCH.exists()
    report_of("chart", "--values=chart/values-dev.yaml", "--no-timelines")
    assert "+replicas: 2" in PATCH.read_text()


@pytest.mark.costly
def test_a_comment_against_a_second_replica_keeps_it_out_of_the_patch(report_of):
    write({"app.yaml": WEB.replace("replicas: 1", "replicas: 1  # must be 1: it sends mail")})
    output = report_of("app.yaml", "--no-timelines")
    assert "read the comment on its replicas (app.yaml:" in " ".join(output.split())
    assert "preStop" in PATCH.read_text() and "replicas: 2" not in PATCH.read_text()


@pytest.mark.slow
@pytest.mark.parametrize(
    ("comment", "expected"),
    [("Needs a shared volume if replicas > 1", "chart/values.yaml:3"), ("Number of pods", "")],
)
def test_the_comment_on_a_value_of_a_chart_is_found(helm, comment, expected):
    write_chart({"replicas": 1, "affinity": {}}, replicas="=replicas")
    write({"chart/values.yaml": f"affinity: {{}}  # a single replica\n# {comment}\nreplicas: 1\n"})
    manifests = read_like_check(["chart"], ReadOptions())
    places = (each for each in manifests.places if each.tree.plain()["kind"] == "Deployment")
    assert find_replica_warning(next(places)) == expected


@pytest.mark.slow
@pytest.mark.parametrize(("role", "is_used"), [("front", True), ("other", False)])
def test_the_budget_of_a_chart_may_select_the_pods_by_other_labels(helm, role, is_used):
    web = small.workload(PROBED, replicas=2)
    web["spec"]["template"]["metadata"]["labels"] = {"app": "web", "role": "front"}
    spec = {"maxUnavailable": 1, "selector": {"matchLabels": {"role": role}}}
    budget = as_yaml([small.obj("PodDisruptionBudget", "web", spec=spec)])
    write_chart({"pdb": {"enabled": False}})
    write({"chart/templates/web.yaml": as_yaml([web])})
    write({"chart/templates/pdb.yaml": "{{ if .Values.pdb.enabled }}\n" + budget + "{{ end }}"})
    manifests = read_like_check(["chart"], ReadOptions())
    (workload,) = all_pod_sources(manifests)
    patch = build_patch([(manifests, workload.kind_and_key, [new_budget_edit(workload)])])
    assert bool(patch.texts) is is_used
