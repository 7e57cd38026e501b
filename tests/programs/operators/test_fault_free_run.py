"""Operators that do not work even without faults, and correct ones that resemble them."""

from functools import cache
from importlib.util import find_spec

import pytest

from tests.programs.operators.support import (
    CASES,
    EXAMPLES,
    WITH_PODS,
    case_config,
    database_operator,
    find_scenario,
    hunt_for,
    run_creation_scenario,
    write_fault,
)
from wavetank.core.errors import BadInput
from wavetank.model.api.object_codec import encode_object
from wavetank.programs.operators.hunt import OperatorHunt
from wavetank.programs.operators.program import OperatorProgram
from wavetank.programs.operators.script import read_script
from wavetank.programs.operators.spec_edits import spec_edits
from wavetank.programs.operators.status import unhealthy_status_signals
from wavetank.programs.operators.user_operations import custom_resources_of
from wavetank.programs.serve.cluster import load_cluster_config
from wavetank.programs.serve.fault_schedule import HISTORY_CATEGORY

pytestmark = pytest.mark.usefixtures("shared_fork_server")

REJECTED = "operator_requests_eventually_succeed"
LOST_CLAIM = "operator_never_deletes_claim_in_use"
config_of = cache(case_config)


def hunt_for_case(name, *manifests, **options):
    return OperatorHunt(OperatorProgram(str(CASES / name)), config_of(*manifests, **options))


def violations_after(hunt, *words):
    return hunt.judged(find_scenario(hunt, *words), ()).cluster.broken


@pytest.mark.slow
@pytest.mark.parametrize(
    ("name", "operation", "invariant", "evidence"),
    [
        ("never_succeeds.py", "creates", REJECTED, "policy/v1beta1"),
        ("immutable_field.py", "sets", REJECTED, "HTTP 422"),
        ("ignores_edits.py", "sets", "operator_keeps_children_up_to_date", "'1' instead of '2'"),
        (
            "keeps_its_finalizer.py",
            "deletes Site",
            "operator_eventually_removes_its_finalizer",
            "example.com/cleanup",
        ),
        (
            "watches_no_children.py",
            "deletes ConfigMap",
            "operator_recreates_deleted_children",
            "ConfigMap default/home",
        ),
    ],
)
def test_bug_that_needs_no_fault_is_found(name, operation, invariant, evidence):
    hunt = hunt_for_case(name, "two_versions.yaml")
    cluster = hunt.judged(find_scenario(hunt, operation), ()).cluster
    assert cluster.broken[0] == invariant and evidence in cluster.evidence(invariant)[0]


@pytest.mark.slow
def test_missing_rbac_rule_fails_the_edit_that_needs_it():
    hunt = hunt_for_case("watches_no_children.py", "site.yaml", "rbac.yaml")
    assert violations_after(hunt, "sets")[0] == REJECTED
    assert [(each.resource, each.verb) for each in hunt.missing_rules] == [("configmaps", "patch")]


@pytest.mark.slow
def test_a_late_retry_is_correct():
    outcome = run_creation_scenario(
        hunt_for_case("late_retry.py"), write_fault("POST */configmaps", "unavailable")
    )
    assert outcome.faults and outcome.cluster.broken == ()


@pytest.mark.slow
def test_a_rejected_user_operation_is_named():
    with pytest.raises(BadInput, match=r'creates Site .* webhook "sites\.example\.com"'):
        violations_after(hunt_for_case("ignores_edits.py", "site.yaml", "webhook.yaml"), "creates")
    config = config_of(str(EXAMPLES))
    user = read_script(CASES / "script-wrong-name.yaml", config)
    with pytest.raises(BadInput, match=r"Website default/hom .* HTTP 404"):
        run_creation_scenario(
            OperatorHunt(hunt_for_case("ignores_edits.py").program, config, user=user)
        )


@pytest.mark.slow
def test_jobs_passwords_retained_claims_and_tolerated_errors_are_correct(tmp_path):
    config = config_of("database.yaml", controllers="garbagecollector")
    hunt = OperatorHunt(database_operator(tmp_path, "sets_up"), config)
    for words in ("spec.size", "spec.description", "deletes Site", "deletes Secret"):
        assert violations_after(hunt, words) == ()
        hunt.note_attempt(find_scenario(hunt, words), ())
    assert not (hunt.screening.doubts or hunt.undecided)


@pytest.mark.costly
def test_error_copied_into_status_does_not_excuse_endless_retries(tmp_path):
    source = """
    def reconcile(site):
        wanted = child(site, "home", immutable=True, data={"n": str(site["spec"]["replicas"])})
        ask("POST", MAPS, wanted)
        set_status(site, phase=ask("PATCH", f"{MAPS}/home", wanted).get("reason", "Ready"))
    """
    hunt = hunt_for(tmp_path, source, controllers="*")  # heartbeats do not excuse them either
    assert hunt.screening.is_usable(find_scenario(hunt, "replicas"), is_scenario=True)
    assert violations_after(hunt, "replicas") == (REJECTED, "operator_keeps_children_up_to_date")


@pytest.mark.slow
def test_a_claim_in_use_is_deleted_after_a_crash():
    hunt = hunt_for_case("deletes_live_claim.py", controllers="statefulset")
    assert run_creation_scenario(
        hunt, write_fault("POST */statefulsets", "killed")
    ).cluster.broken == (LOST_CLAIM,)


@pytest.mark.costly
@pytest.mark.parametrize(
    ("option", "broken"), [("trusts_its_cache", (LOST_CLAIM,)), ("correct", ())]
)
def test_first_stale_read_targets_an_undone_deletion(tmp_path, option, broken):
    hunt = OperatorHunt(database_operator(tmp_path, option), config_of(controllers=WITH_PODS))
    plan = find_scenario(hunt, "to 2", "to 1", "to 2")
    hunt.note_attempt(plan, ())
    fault = hunt._order.single_faults[plan.operations][0]
    assert fault.sort == HISTORY_CATEGORY and hunt.judged(plan, (fault,)).cluster.broken == broken


@pytest.mark.costly
def test_volumes_of_the_default_class_expand(tmp_path):
    hunt = OperatorHunt(
        database_operator(tmp_path), config_of("database.yaml", controllers=WITH_PODS)
    )
    cluster = hunt.judged(find_scenario(hunt, "spec.storage"), ()).cluster
    (claim,) = cluster.session.plane.stored_objects("PersistentVolumeClaim")
    assert encode_object(claim)["status"]["capacity"] == {"storage": "2Gi"} and not cluster.broken


def site_with(tmp_path, fields, spec):
    text = (CASES / "site.yaml").read_text().replace("{size: 1}", f"{{size: 1, {spec}}}")
    lines = "".join(f"{each}\n{' ' * 16}" for each in fields)
    (tmp_path / "site.yaml").write_text(text.replace("size: {type", lines + "size: {type"))
    config = load_cluster_config([str(tmp_path / "site.yaml")])
    return custom_resources_of(config)[0], config.objects


def test_edits_remove_entries_and_toggle_flags_whatever_their_names(tmp_path):
    fields = (
        "tls: {type: boolean}",
        "initialSize: {type: integer}",
        "settings: {type: object, additionalProperties: {type: string}}",
    )
    edits = spec_edits(*site_with(tmp_path, fields, "initialSize: 1, settings: {a: x, b: z}"))
    patches = [each.patch["spec"] for each in edits]
    assert {"tls": True} in patches and {"settings": {"b": None}} in patches
    assert {"initialSize": 2} in patches


@pytest.mark.parametrize(
    ("conditions", "complaints"),
    [
        ({"Ready": True, "BackupReady": False}, []),
        ({"Progressing": True}, ["Progressing=True"]),
        ({"Progressing": True, "Available": True}, []),
        ({"BackupReady": False}, ["BackupReady=False"]),
        ({"ReleaseFailed": True, "NoError": True}, ["ReleaseFailed=True"]),
    ],
)
def test_unhealthy_conditions_prevent_a_pass(conditions, complaints):
    listed = [{"type": name, "status": str(value)} for name, value in conditions.items()]
    site = custom_resources_of(config_of())[0].with_status({"conditions": listed})
    assert unhealthy_status_signals(site) == complaints


@pytest.mark.costly
@pytest.mark.parametrize(
    ("name", "library", "write"),
    [
        ("stray_kopf_handler.py", "kubernetes", "creates ConfigMap"),
        ("uses_uvloop.py", "uvloop", "Ready"),
    ],
)
def test_the_main_block_runs_its_own_registry(name, library, write):
    if not all(map(find_spec, ("kopf", library))):
        pytest.skip(f"pip install kopf {library}")
    outcome = run_creation_scenario(hunt_for_case(name))
    assert outcome.entry_point == "the __main__ block" and write in str(outcome.cluster.story)


@pytest.mark.costly
def test_a_hot_loop_ends_the_run_early(tmp_path):
    source = """
    def reconcile(site):
        while True:
            set_status(site, phase=str(time.time()))
    """
    cluster = run_creation_scenario(hunt_for(tmp_path, source)).cluster
    assert cluster.broken == ("operator_eventually_stops_writing",) and len(cluster.writes) == 100
