"""The order of faults, the user's operations, and the options of ``hunt --operator``."""

import json
from contextlib import redirect_stderr
from io import StringIO
from itertools import islice

import pytest

from tests.programs.operators.support import (
    EXAMPLES,
    MAPS,
    hunt_for,
    run_creation_scenario,
    write_fault,
    write_operator_file,
)
from wavetank.cli import main
from wavetank.core.errors import BadInput
from wavetank.model.api.object_codec import decode_object
from wavetank.programs.operators.plan import OperatorPlan, attach_plan, plan_from_trace
from wavetank.programs.operators.script import read_script
from wavetank.programs.operators.spec_edits import spec_edits
from wavetank.programs.operators.user_operations import GeneratedUser
from wavetank.programs.serve.cluster import load_cluster_config
from wavetank.programs.serve.fault_schedule import (
    CONTROLLER_CATEGORY,
    WRITE_CATEGORY,
    enumerate_single_faults,
)
from wavetank.programs.serve.session import Session
from wavetank.search.hunts.budget import Budget


def test_a_hunt_rejects_an_unknown_invariant(tmp_path):
    with pytest.raises(BadInput, match="unknown invariant 'no_object_is_created_twice'"):
        hunt_for(tmp_path, "", invariants=["no_object_is_created_twice"])


def test_creations_get_every_fault_before_a_frequent_patch_does():
    counts = {
        (WRITE_CATEGORY, "PATCH /a"): 14,
        (WRITE_CATEGORY, "POST /b"): 1,
        (WRITE_CATEGORY, "POST /c"): 1,
    }
    faults = [(each.where, each.what) for each in islice(enumerate_single_faults(counts), 7)]
    kinds = ("unavailable", "killed", "lost")
    assert faults[:6] == [(where, what) for what in kinds for where in ("POST /b", "POST /c")]
    assert faults[6][0] == "PATCH /a"


def test_leader_loss_fault_is_off_without_an_etcd_leader(tmp_path):
    assert "leader" in hunt_for(tmp_path, "").without


def test_the_user_edits_replicas_first_then_strings_and_creates_a_namespace():
    containers = [{"name": "web", "image": "web:1"}]
    spec = {"timeout": 0, "pool": {"containers": containers, "replicas": 2}, "title": "Shop"}
    resource = {"apiVersion": "example.com/v1", "kind": "Website", "metadata": {"name": "a"}}
    resource |= {"spec": spec, "data": {"key": "dmFsdWU="}}
    edits = spec_edits(decode_object(resource, undefined=True), ())
    assert [(each.field, each.value) for each in edits if each.value is not None] == [
        ("spec.pool.replicas", 3),
        ("spec.pool.replicas", 1),
        ("spec.pool.containers[0].image", "web:2"),
        ("spec.timeout", 1),
        ("spec.title", "Shopx"),
        ("data.key", "dmFsdWUy"),
        ("spec.pool.containers[0].name", "webx"),
        ("spec.pool.containers", [*containers, {"name": "webx", "image": "web:2"}]),
        ("spec.pool.containers", []),
        ("spec.pool.replicas", 0),
    ]
    assert edits[2].patch == {"spec": {"pool": {"containers": [{"name": "web", "image": "web:2"}]}}}
    scenarios = GeneratedUser(load_cluster_config([str(EXAMPLES)])).scenarios()
    assert "creates Namespace default-2" in [each.operations[-1].words for each in scenarios]


TWO_BUGS = """
def reconcile(site):
    if "status" not in site:
        set_status(site, phase="Done")
        try:
            assert ask("POST", MAPS, {"metadata": {"name": "unowned"}})["code"] == 201, "no map"
        except AssertionError:
            __import__("logging").exception("failed")
"""


@pytest.mark.costly
@pytest.mark.usefixtures("no_nodes")
def test_a_script_with_two_findings_and_one_selected_invariant(tmp_path, capsys):
    script = tmp_path / "script.yaml"
    script.write_text("- create: Website/home\n- delete: Website/default/home\n")
    operator = str(write_operator_file(tmp_path, TWO_BUGS))

    def findings(*options):
        arguments = ["--script", str(script), "--no-save", "--steps", "3000", "--format", "json"]
        assert main(["hunt", "--operator", operator, str(EXAMPLES), *arguments, *options]) == 1
        return json.loads(capsys.readouterr().out)["counterexamples"]

    same_end = "operator_converges_to_fault_free_state"
    both = [each["invariant"] for each in findings("--findings", "2")]
    assert both == ["operator_leaves_no_orphaned_objects", same_end]
    (selected,) = findings("--invariant", same_end, "--findings", "1")
    assert selected["invariant"] == same_end
    assert any("raises AssertionError: no map (" in line for line in selected["story"])


@pytest.mark.slow
def test_a_script_creates_whole_objects_and_patches_those_of_the_operator(tmp_path):
    script = tmp_path / "script.yaml"
    script.write_text(
        "- create: {apiVersion: v1, kind: Namespace, metadata: {name: shop}}\n"
        "- patch: ConfigMap/default/settings\n  with: {data: {a: b}}\n"
    )
    user = read_script(script, load_cluster_config([str(EXAMPLES)]))
    source = "def reconcile(site):\n    ask('POST', MAPS, child(site, 'settings'))"
    outcome = hunt_for(tmp_path, source, user=user).judged(OperatorPlan(0, user.operations), ())
    plane = outcome.cluster.session.plane
    assert plane.object("Namespace", "shop") is not None
    assert dict(plane.object("ConfigMap", "default/settings").data) == {"a": "b"}


@pytest.mark.parametrize(
    ("text", "message"),
    [
        ("", "the script is empty"),
        ("create: Website/home", ":1: expected a list"),
        ("- create: Website/home\n- remove: Website/home", ":2: expected `create"),
        ("- delete: Website/hom", "did you mean 'Website/home'"),
        ("- create: Website/default/other", "give the whole object"),
        ("- {patch: Website/home, with: 3}", "expected a merge patch"),
        ("- create: {apiVersion: v1, kind: Pdo, metadata: {name: a}}", "unknown kind 'Pdo'"),
    ],
)
def test_a_bad_script_is_bad_input(tmp_path, text, message):
    (tmp_path / "script.yaml").write_text(text)
    with pytest.raises(BadInput, match=message):
        read_script(tmp_path / "script.yaml", load_cluster_config([str(EXAMPLES)]))


@pytest.mark.costly
def test_damage_that_a_slow_resync_repairs_is_no_finding(tmp_path):
    source = """
    tried = {}

    def reconcile(site):
        if time.time() > tried.get("at", 0) + 600:
            tried["at"] = time.time()
            ask("POST", MAPS, child(site, "settings"))
    """
    hunt = hunt_for(tmp_path, source)
    assert run_creation_scenario(hunt, write_fault(f"POST {MAPS}", "unavailable", 0)).cluster.broken
    assert hunt.go(Budget(steps=hunt.steps + 1), 0).found is None  # ends after that same fault


def test_referenced_resource_is_created_first_and_not_randomly_deleted(tmp_path):
    head = "---\napiVersion: example.com/v1\nkind: Website\n"
    (tmp_path / "sites.yaml").write_text(
        f"{head}metadata: {{name: a}}\nspec: {{mirrors: z}}\n{head}metadata: {{name: z}}\n"
    )
    paths = [str(EXAMPLES / "definition.yaml"), str(tmp_path / "sites.yaml")]
    user = GeneratedUser(load_cluster_config(paths))
    for seed in range(20):
        words = [each.words for each in user.random_operations(seed)]
        assert words[0] == "creates Website default/z"
        assert "deletes Website default/z" not in words


def test_the_secrets_of_a_script_are_not_saved(tmp_path):
    secret = "{apiVersion: v1, kind: Secret, metadata: {name: a}, stringData: {key: hunter2}}"
    (tmp_path / "script.yaml").write_text(f"- create: {secret}")
    config = load_cluster_config([])
    plan = OperatorPlan(0, read_script(tmp_path / "script.yaml", config).operations)
    trace = attach_plan(Session(config).trace(), plan, "operator.py")
    assert "stringData" in trace.made_by["plan"] and "hunter2" not in trace.made_by["plan"]


@pytest.mark.slow
def test_a_plan_is_stored_under_its_released_keys_and_read_back():
    config = load_cluster_config([str(EXAMPLES)])
    operations = GeneratedUser(config).scenarios()[0].operations
    plan = OperatorPlan(3, operations, (write_fault(f"POST {MAPS}", "lost"),))
    trace = attach_plan(Session(config).trace(), plan, "operator.py")
    assert json.loads(trace.made_by["plan"]).keys() == {"seed", "errands", "oddities"}
    assert plan_from_trace(trace, "trace") == plan


def test_feature_gates_reach_the_cluster_of_the_hunt(monkeypatch):
    def stop(paths, feature_gates, prepare):
        raise BadInput(f"loaded with {feature_gates}")

    monkeypatch.setattr("wavetank.programs.operators.installation.load_cluster_config", stop)
    gates = "MaxUnavailableStatefulSet=true"
    operator = ["hunt", "--operator", str(EXAMPLES / "websites.py"), str(EXAMPLES)]
    with redirect_stderr(StringIO()) as error:
        assert main([*operator, "--feature-gates", gates, "--no-save"]) == 2
    assert f"loaded with {gates}" in error.getvalue()


def test_a_restart_of_the_api_server_is_a_single_fault():
    faults = enumerate_single_faults({(CONTROLLER_CATEGORY, ""): 2})
    assert sorted(each.number for each in faults if each.what == "server") == [1, 2]
