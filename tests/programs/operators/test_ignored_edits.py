"""An ignored edit is found whatever the field is called and whatever the status says."""

import json
from functools import cache

import pytest
from attrs import asdict, evolve

from tests.docs.output import assert_documented
from tests.programs.operators.support import (
    CASES,
    WITH_PODS,
    case_config,
    database_operator,
    find_scenario,
    hunt_for,
)
from wavetank.checks.known_findings import KnownFindings
from wavetank.engine.acceptance.entries import Acceptance
from wavetank.invariants.served.final_state import CLAIM_SIZE, DETAILS
from wavetank.invariants.served.fresh_start import fresh_start_expectation, unexempted_expectation
from wavetank.invariants.served.state_comparison import (
    ANY_VALUE,
    describe_final_differences,
    redact_secrets,
)
from wavetank.model.api.object_codec import decode_object
from wavetank.programs.operators.causes import violation_causes
from wavetank.programs.operators.cluster import UP_TO_DATE_INVARIANT
from wavetank.programs.operators.field_coverage import NO_EFFECT, NOT_REACHED
from wavetank.programs.operators.findings import FindingLedger
from wavetank.programs.operators.hunt import OperatorHunt
from wavetank.programs.operators.plan import OperatorPlan, attach_plan, plan_from_trace
from wavetank.programs.operators.program import OperatorProgram
from wavetank.programs.operators.spec_edits import IMMUTABLE, UNEVALUATED_RULE, SpecFields
from wavetank.programs.serve.fault_schedule import FAULT_TYPES
from wavetank.search.hunts.budget import Budget

pytestmark = pytest.mark.usefixtures("shared_fork_server")

config_of = cache(case_config)
ALL_FAULTS = tuple(each.what for ways in FAULT_TYPES.values() for each in ways)


def storefront_hunt(folder, **options):
    path = folder / "sites.py"
    imports = f"import sys\nsys.path.insert(0, {str(CASES)!r})\n"
    path.write_text(f"{imports}def main():\n import storefront\n storefront.start(**{options!r})")
    return OperatorHunt(OperatorProgram(str(path)), config_of("storefront.yaml"), ALL_FAULTS)


def ignored_in(hunt, plan):
    assert hunt.screening.is_usable(plan, is_scenario=True), hunt.screening.untested
    causes = violation_causes(hunt.judged(plan, ()), UP_TO_DATE_INVARIANT)
    assert {each.signature[:2] for each in causes} <= {("ignored", "Site")}
    return sorted(path for each in causes for path in each.signature.fields)


IGNORED = {
    "sets spec.size": "spec.size",
    "sets spec.port": "spec.port",
    "sets spec.nodePort": "spec.nodePort",
    "sets spec.initImage": "spec.initImage",
    "sets spec.timeout": "spec.timeout",
    "sets spec.image": "spec.image",
    "sets spec.serviceAccountName": "spec.serviceAccountName",
    "sets spec.suspend": "spec.suspend",
    "sets spec.podAnnotations": "spec.podAnnotations",
    "sets spec.resources.limits": "spec.resources.limits",
    "sets spec.env[0].value": "spec.env[].value",
    'to ["--quiet"]': "spec.args",
    'to ["--quiet","--cache",': "spec.args",
    "removes spec.motd": "spec.motd",
    "removes spec.env of": "spec.env",
}


@pytest.fixture(scope="module")
def ignores_everything(tmp_path_factory):
    fields = [each.split(".")[1].removesuffix("[]") for each in IGNORED.values()]
    status = "{'phase': 'Succeeded', 'message': '0 invalid routes', 'url': f':{spec[\"port\"]}'}"
    return storefront_hunt(tmp_path_factory.mktemp("ignores"), ignores=fields, status=status)


@pytest.mark.costly
@pytest.mark.parametrize("words", IGNORED)
def test_each_ignored_field_is_its_own_cause(ignores_everything, words):
    plan = find_scenario(ignores_everything, words)
    assert ignored_in(ignores_everything, plan) == [IGNORED[words]]


@pytest.mark.costly
def test_of_several_edits_only_the_ignored_one_is_blamed(tmp_path):
    hunt = storefront_hunt(tmp_path, ignores=["initImage"])
    create, ignored = find_scenario(hunt, "spec.initImage").operations
    applied = find_scenario(hunt, "spec.size").operations[-1]
    assert ignored_in(hunt, OperatorPlan(0, (create, ignored, applied))) == ["spec.initImage"]


@pytest.mark.costly
@pytest.mark.parametrize(
    ("field", "status"),
    [
        ("size", "{'last': 'created' if first else 'updated; nothing is invalid or immutable'}"),
        ("suspend", "{} if first else {'update': spec.get('suspend', False)}"),
        ("image", "{'last': None if first or 'image' not in spec else 'has a new image'}"),
        ("motd", "{'last': 'wants ' + spec['motd'] + ', shows ' + used['motd']}"),
        ("size", "{'phase': 'Ready' if spec == used else 'Scaling', 'ready': spec == used}"),
        ("size", "{'conditions': [{'type': 'Progressing', 'status': str(spec != used)}]}"),
    ],
)
def test_a_status_that_records_or_awaits_the_edit_is_no_refusal(tmp_path, field, status):
    hunt = storefront_hunt(tmp_path, ignores=[field], status=status)
    assert ignored_in(hunt, find_scenario(hunt, f"spec.{field}")) == [f"spec.{field}"]


@pytest.mark.costly
@pytest.mark.parametrize(("verb", "covered"), [("edit", [True, True]), ("remove", [False, True])])
def test_an_accepted_removal_does_not_cover_other_edits(ignores_everything, verb, covered):
    hunt = ignores_everything
    plans = [find_scenario(hunt, f"{each} spec.motd") for each in ("sets", "removes")]
    name = f"operator/{UP_TO_DATE_INVARIANT}/Site/{verb}:spec.motd/stale-ConfigMap"
    known = KnownFindings.of("operator", [Acceptance(name)])
    ledger = FindingLedger(known, hunt.oracle, lambda: [each.operations for each in plans])
    sightings = [one for each in plans for one in ledger.sightings(each, hunt.judged(each, ()))]
    assert [bool(ledger.acceptance_of(each)) for each in sightings] == covered


@pytest.mark.costly
def test_the_claims_of_a_stateful_set_must_grow(tmp_path):
    config = config_of("database.yaml", controllers=WITH_PODS)
    hunt = OperatorHunt(database_operator(tmp_path, "forgets_its_claims"), config)
    assert ignored_in(hunt, find_scenario(hunt, "spec.storage")) == ["spec.storage"]


TASK = """
def reconcile(site):
    def create(api, plural, **content):
        ask("POST", f"{api}/namespaces/default/{plural}", child(site, "home", **content))

    if "status" not in site:
        pod = {"restartPolicy": "Never", "containers": [{"name": "a", "image": "a:1"}]}
        create("/apis/batch/v1", "jobs", spec={"template": {"spec": pod}})
        host = f"host{site['spec']['replicas']}"
        create(%s)
        set_status(site, phase="Succeeded")
"""


@pytest.mark.costly
@pytest.mark.parametrize(
    ("child", "is_task"),
    [
        ('"/api/v1", "configmaps", data={"host": host}', True),
        ('"/apis/networking.k8s.io/v1", "ingresses", spec={"rules": [{"host": host}]}', False),
    ],
)
def test_a_phase_alone_does_not_make_a_finished_task(tmp_path, child, is_task):
    hunt = hunt_for(tmp_path, TASK % child, controllers=WITH_PODS)
    broken = hunt.judged(find_scenario(hunt, "replicas"), ()).cluster.broken
    assert broken == (() if is_task else (UP_TO_DATE_INVARIANT,))


def test_a_switch_is_turned_off_again_even_if_many_fields_come_first(ignores_everything):
    scenarios = (each.operations[1:] for each in ignores_everything.user.scenarios())
    assert ["spec.suspend"] * 2 in ([each.target_field for each in edits] for edits in scenarios)


def is_stale(fresh, earlier, found):
    usual = fresh_start_expectation(fresh, [earlier], found)
    strict = unexempted_expectation(fresh, earlier, found) or usual
    return any(any(describe_final_differences(each, found)) for each in (usual, strict))


@pytest.mark.parametrize(("size", "must_follow"), [("10Gi", True), ("900Mi", False)])
def test_a_claim_must_grow_but_need_not_shrink(size, must_follow):
    new, old = ([["PersistentVolumeClaim a/b", {DETAILS: {CLAIM_SIZE: e}}]] for e in (size, "2Gi"))
    assert is_stale(new, old, old) == must_follow


def test_a_generated_password_does_not_excuse_the_other_keys_of_its_secret():
    def secret(host, password):
        return [["Secret a/b", {"data": {"host": host, "password": password}}]]

    fresh, old = secret("new", ANY_VALUE), secret("old", "x")
    assert is_stale(fresh, old, old) and not is_stale(fresh, old, secret("new", "x"))


def test_an_immutable_object_may_stay_only_if_the_edit_shows_elsewhere():
    new, old = (["ConfigMap a/b", {"immutable": True, "data": {"n": n}}] for n in "21")
    scaled, unscaled = (["Deployment a/b", {"spec": {"replicas": n}}] for n in (2, 1))
    assert is_stale([new, unscaled], [old, unscaled], [old, unscaled])
    assert not is_stale([new, scaled], [old, unscaled], [old, scaled])


@pytest.mark.costly
def test_a_response_in_the_status_is_quoted_and_hides_no_other_field(tmp_path):
    hunt = storefront_hunt(tmp_path, refuses=["port"], ignores=["size"])
    assert not hunt.screening.is_usable(find_scenario(hunt, "spec.port"), is_scenario=True)
    (reason,) = hunt.screening.untested.values()
    assert reason.endswith("refuses it in the status (status.note: the value cannot change)")
    assert ignored_in(hunt, find_scenario(hunt, "spec.size")) == ["spec.size"]


@pytest.mark.costly
def test_an_invalid_guess_is_followed_by_another_value(tmp_path):
    hunt = storefront_hunt(tmp_path, ignores=["pullPolicy"])
    plan = find_scenario(hunt, "spec.pullPolicy")
    while not hunt.screening.is_usable(plan, is_scenario=True):
        plan = evolve(plan, operations=(plan.operations[0], hunt.screening.substitute(plan)))
    assert "Always" in plan.operations[-1].words and ignored_in(hunt, plan) == ["spec.pullPolicy"]


@pytest.mark.costly
def test_a_correct_operator_passes_and_the_pass_lists_unchecked_fields(tmp_path):
    hunt = storefront_hunt(tmp_path, keeps_history=True)
    for words in ("spec.size", "spec.timeout", "spec.podAnnotations", "spec.comment"):
        assert ignored_in(hunt, find_scenario(hunt, words)) == []
    assert not hunt.screening.is_usable(find_scenario(hunt, "spec.paused"), is_scenario=True)
    result = hunt.go(Budget(seconds=0), 0)
    fields = json.loads(json.dumps(asdict(result.coverage)))["untested_fields"]
    reasons = {each["field"]: each["reason"] for each in fields}
    assert reasons.keys().isdisjoint(("spec.size", "spec.timeout", "spec.podAnnotations"))
    assert (reasons["spec.region"], reasons["spec.comment"]) == (IMMUTABLE, NO_EFFECT)
    assert reasons["spec.paused"].startswith("the value pauses the operator")
    assert "spec.paused" in [each.field for each in result.coverage.assumed_fields]
    assert reasons["spec.resources.limits"] == NOT_REACHED
    assert f"  spec.region of Site default/home: {IMMUTABLE}" in result.coverage.lines()
    assert_documented("\n".join(result.coverage.lines()))


@pytest.mark.slow
def test_a_plan_that_release_0_3_0_stored_is_read(ignores_everything):
    plan = find_scenario(ignores_everything, "spec.port")
    trace = ignores_everything.judged(plan, ()).cluster.trace(UP_TO_DATE_INVARIANT)
    trace = attach_plan(trace, plan, "sites.py")
    assert plan_from_trace(trace, "new").operations[-1].edited_fields == ("spec.port",)
    old = trace.made_by["plan"].replace('"target_field"', '"may_be_ignored"')
    stored = plan_from_trace(evolve(trace, made_by={"plan": old}), "old")
    assert stored == plan and stored.operations[-1].edited_fields == ("spec.port",)


def fields_with(schema, spec):
    root = {"type": "object", "properties": {"spec": {"type": "object", **schema}}}
    version = {"name": "v1", "served": True, "storage": True, "schema": {"openAPIV3Schema": root}}
    names = {"plural": "sites", "kind": "Site"}
    definition = {
        "apiVersion": "apiextensions.k8s.io/v1",
        "kind": "CustomResourceDefinition",
        "metadata": {"name": "sites.example.com"},
        "spec": {
            "group": "example.com",
            "scope": "Namespaced",
            "names": names,
            "versions": [version],
        },
    }
    site = {"apiVersion": "example.com/v1", "kind": "Site", "metadata": {"name": "a"}, "spec": spec}
    return SpecFields(decode_object(site, undefined=True), [decode_object(definition)])


@pytest.mark.parametrize(
    ("spec", "own", "parent"),
    [
        ({"a": "x", "b": "x"}, "self == oldSelf", ""),
        ({"b": "x"}, "self == oldSelf", ""),
        ({"a": "x", "b": "x"}, "", "self.a == oldSelf.a"),
        ({"b": "x"}, "", "url(self.a) != url(oldSelf.a)"),
    ],
)
def test_a_field_that_the_schema_fixes_is_neither_changed_nor_set_nor_removed(spec, own, parent):
    def rules(rule):
        return {"x-kubernetes-validations": [{"rule": rule}]} if rule else {}

    properties = {"a": {"type": "string", **rules(own)}, "b": {"type": "string"}}
    fields = fields_with({"properties": properties, **rules(parent)}, spec)
    assert {each.field for each in fields.edits()} == {"spec.b"}
    assert fields.obstacles()["spec.a"] in (IMMUTABLE, UNEVALUATED_RULE)


@pytest.mark.parametrize(
    ("schema", "value", "other"),
    [
        ({"type": "integer"}, 100, 99),
        ({"type": "integer"}, 3, 0),
        ({"type": "number", "maximum": 1}, 0.5, 0.75),
        ({"type": "string", "enum": ["a", "b", "c", "d"]}, "a", "d"),
        ({"type": "string"}, "0 23 * * *", "0 22 * * *"),
        ({"type": "object", "x-kubernetes-preserve-unknown-fields": True}, {"k": "v"}, {"k": None}),
    ],
)
def test_edits_go_in_each_direction(schema, value, other):
    edits = fields_with({"properties": {"a": schema}}, {"a": value}).edits()
    assert {"spec": {"a": other}} in [e.patch for each in edits for e in (each, *each.substitutes)]


def test_each_required_field_of_an_unset_object_gets_an_edit():
    ports = {"type": "object", "required": ["a", "b"]}
    ports["properties"] = {name: {"type": "number", "minimum": 1} for name in "ab"}
    edits = fields_with({"properties": {"ports": ports}}, {}).edits()
    assert [each.field for each in edits] == ["spec.ports.a", "spec.ports.b"]


def test_a_field_that_an_edit_sets_is_removed_again():
    (edit,) = fields_with({"properties": {"a": {"type": "string"}}}, {}).edits()
    assert edit.revert.patch == {"spec": {"a": None}}


def test_a_nested_unset_field_is_set_with_its_required_siblings():
    text = {"type": "string"}
    tls = {"type": "object", "required": ["secretName"]}
    tls["properties"] = {"secretName": text, "port": {"type": "integer", "default": 443}}
    patches = [each.patch for each in fields_with({"properties": {"tls": tls}}, {}).edits()]
    assert {"spec": {"tls": {"secretName": "1", "port": 444}}} in patches


def test_the_annotations_of_a_secret_are_not_stored():
    expected, found = ([["Secret a/b", {DETAILS: {"annotations": {"k": v}}}]] for v in ("old", "x"))
    assert "old" not in json.dumps(redact_secrets(expected, found))
