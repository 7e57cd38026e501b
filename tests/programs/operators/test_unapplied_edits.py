"""An unapplied edit passes if it is refused in the status, or is a pause or a task."""

import json
from textwrap import dedent, indent

import pytest
import yaml

from tests.docs.output import assert_documented
from tests.programs.operators.support import CASES, case_config, find_scenario
from tests.programs.operators.test_accepted_findings import hunt as hunt
from tests.programs.operators.test_accepted_findings import write_operator
from wavetank.checks.known_findings import KnownFindings
from wavetank.engine.acceptance.entries import Acceptance
from wavetank.programs.operators.cluster import UP_TO_DATE_INVARIANT
from wavetank.programs.operators.findings import FindingLedger
from wavetank.programs.operators.hunt import OperatorHunt
from wavetank.programs.operators.plan import OperatorPlan
from wavetank.programs.operators.program import OperatorProgram
from wavetank.programs.operators.retest import replay_with_operator
from wavetank.programs.operators.screening import first_run_doubts
from wavetank.search.hunts.budget import Budget

pytestmark = [pytest.mark.slow, pytest.mark.usefixtures("shared_fork_server")]

PREFIX = f"operator/{UP_TO_DATE_INVARIANT}/Site/"
HELPERS = """
from tiny import path_of
spec = site["spec"]
old = request("GET", under(site, "/api/v1", "configmaps") + "/home", allow=(404,))

def apply():
    ensure(site, "/api/v1", "configmaps", data={"size": str(spec["size"])})

def report(**status):
    request("PATCH", path_of(site) + "/status", {"status": status})

def ready(is_ready, reason, message=""):
    ready = {"type": "Ready", "status": str(is_ready), "reason": reason, "message": message}
    report(conditions=[ready])

def start_job(name="home"):
    container = {"name": "a", "image": spec["image"], "args": [str(spec["size"])]}
    job = child(site, spec={"template": {"spec": {"restartPolicy": "Never"}}})
    job["spec"]["template"]["spec"]["containers"], job["metadata"]["name"] = [container], name
    request("POST", under(site, "/apis/batch/v1", "jobs"), job, allow=(409,))

def workload(annotations=None):
    container = {"name": "a", "image": "a:1", "envFrom": [{"configMapRef": {"name": "home"}}]}
    meta = {"labels": {"a": "b"}, "annotations": annotations}
    template = {"metadata": meta, "spec": {"containers": [container]}}
    return {"selector": {"matchLabels": {"a": "b"}}, "template": template}

def expose(**annotations):
    meta = dict(child(site)["metadata"], annotations=annotations)
    rules = [{"host": f"host{spec['size']}"}]
    ensure(site, "/apis/networking.k8s.io/v1", "ingresses", spec={"rules": rules}, metadata=meta)
"""
STATUS_HASH = "apply(); report(hash=str(spec).encode().hex()); "
HOLDS_BACK = """
if old and spec["size"] %s int(old["data"]["size"]):
    return ready(False, %r, %r)
apply()
ready(True, "Applied")
"""


def reconcile_body(source):
    return indent(HELPERS + dedent(source), " " * 8)


def site_hunt(folder, source, controllers="none", **spec):
    definition, site = yaml.safe_load_all((CASES / "site.yaml").read_text())
    schema = definition["spec"]["versions"][0]["schema"]["openAPIV3Schema"]["properties"]["spec"]
    types = {bool: "boolean", str: "string", int: "integer"}
    schema["properties"] |= {key: {"type": types[type(value)]} for key, value in spec.items()}
    site["spec"] |= spec
    (folder / "site.yaml").write_text(yaml.safe_dump_all([definition, site]))
    program = OperatorProgram(write_operator(folder, reconcile_body(source)))
    return OperatorHunt(program, case_config(str(folder / "site.yaml"), controllers=controllers))


def verdict(hunt, *words):
    """``held``, ``assumed``, ``listed`` as unchecked, or the end of an id."""
    plan = find_scenario(hunt, *words)
    ids, is_usable = [], hunt.screening.is_usable(plan, is_scenario=True)
    if is_usable:
        ledger = FindingLedger(KnownFindings("operator"), hunt.oracle, lambda: [plan.operations])
        ids = [each.id for each in ledger.sightings(plan, hunt.judged(plan, ()))]
    passed = (
        "assumed" if hunt.oracle.assumptions(plan.operations) else "held" if is_usable else "listed"
    )
    return " ".join(str(each).removeprefix(PREFIX) for each in ids) or passed


@pytest.mark.costly
@pytest.mark.parametrize(
    ("reason", "message", "expected"),
    [
        ("ImmutableField", "keeping the first value", "assumed"),
        ("ValidationFailed", "", "assumed"),
        ("Stalled", "", "assumed"),
        ("ScaleDownBlocked", "", "assumed"),
        ("ReconcileError", "the size cannot change", "assumed"),
        ("RolloutStalled", "waiting for pods", "edit:spec.size/stale-ConfigMap"),
        ("ConnectionRefused", "retrying", "edit:spec.size/stale-ConfigMap"),
        ("Updating", "waiting for the rollout", "edit:spec.size/stale-ConfigMap"),
        ("Updating", "the cache is invalid and immutable", "edit:spec.size/stale-ConfigMap"),
        ("ReconcileError", "TypeError: the size must be str", "edit:spec.size/stale-ConfigMap"),
    ],
)
def test_a_response_in_the_status_passes_only_as_a_rejection(tmp_path, reason, message, expected):
    assert verdict(site_hunt(tmp_path, HOLDS_BACK % ("!=", reason, message)), "size") == expected


def test_an_accepted_refusal_covers_any_response_in_the_status(tmp_path):
    source = "old or apply()\nspec['size'] == 1 or report(note='keeping the first value')"
    hunt = site_hunt(tmp_path, source)
    plan = find_scenario(hunt, "size")
    known = KnownFindings.of("operator", [Acceptance(f"{PREFIX}edit:spec.size/refused")])
    ledger = FindingLedger(known, hunt.oracle, lambda: [plan.operations])
    (sighting,) = ledger.sightings(plan, hunt.judged(plan, ()))
    assert sighting.id.subject == "stale-ConfigMap" and ledger.acceptance_of(sighting)


def test_a_rejection_that_was_there_before_the_edit_excuses_nothing(tmp_path):
    hunt = site_hunt(tmp_path, "old or apply()\nready(True, 'NothingInvalid')")
    assert verdict(hunt, "size") == "edit:spec.size/stale-ConfigMap"


def test_undoing_an_applied_edit_can_be_refused(tmp_path):
    hunt = site_hunt(tmp_path, HOLDS_BACK % ("<", "ScaleDownUnsupported", ""))
    assert (verdict(hunt, "to 2"), verdict(hunt, "to 2", "to 1")) == ("held", "assumed")


def test_an_ignored_decrease_has_its_own_id(tmp_path):
    source = "if not old or spec['size'] > int(old['data']['size']): apply()"
    hunt = site_hunt(tmp_path, source, size=3)
    assert verdict(hunt, "to 4") == "held"
    assert verdict(hunt, "to 2") == "decrease:spec.size/stale-ConfigMap"


@pytest.mark.parametrize(
    ("field", "source", "expected"),
    [
        ("paused", "spec['paused'] or apply()", "assumed"),
        ("hold", "spec['hold'] or apply()", "assumed"),
        ("paused", "if old or not spec['paused']: apply()", "assumed"),
        ("enabled", "apply(); spec['enabled'] and expose()", "edit:spec.enabled/stale-Ingress"),
        ("enabled", "spec['enabled'] and apply()", "assumed"),
        (
            "enabled",
            "spec['enabled'] and apply()\n"
            "ready(spec['enabled'], 'Up' if spec['enabled'] else 'NotRequired')",
            "assumed",
        ),
        (
            "enabled",
            """
            if spec['enabled']: apply()
            elif old: request("DELETE", under(site, "/api/v1", "configmaps") + "/home")
            ready(spec['enabled'], 'AsSpecified')
            """,
            "held",
        ),
    ],
)
def test_a_switch_that_leaves_the_objects_must_be_a_pause(tmp_path, field, source, expected):
    assert verdict(site_hunt(tmp_path, source, **{field: field == "enabled"}), field) == expected


@pytest.mark.costly
@pytest.mark.parametrize(
    ("source", "field", "expected"),
    [
        ("expose(); start_job()", "image", "edit:spec.image/stale-Job"),
        (
            "expose(); start_job(); report(image=spec['image'])",
            "image",
            "edit:spec.image/stale-Job",
        ),
        ("expose(); start_job()", "size", "assumed"),
        ('expose(); start_job(f\'run-{site["metadata"]["generation"]}\')', "image", "assumed"),
        ("start_job(); report(succeeded=True)", "image", "assumed"),
        ("expose(hash=str(spec)); start_job()", "image", "edit:spec.image/stale-Job"),
        (
            "apply(); report(**{'update' if old else 'create': spec['image']})",
            "image",
            "assumed",
        ),
        ("start_job()", "image", "assumed"),
        ("start_job(); report(phase='Succeeded')", "image", "assumed"),
        (
            "start_job(f'size-{spec[\"size\"]}'); report(phase='Succeeded')",
            "image",
            "assumed",
        ),
        ("apply(); old or report(pull=spec['image'])", "image", "edit:spec.image/stale-Site"),
        ("apply(); old or report(firstSize=spec['size'])", "size", "assumed"),
        (
            STATUS_HASH + "old or report(pull=f'pull {spec[\"image\"]}')",
            "image",
            "edit:spec.image/stale-Site",
        ),
        (STATUS_HASH + "report(pull=spec['image'])", "image", "held"),
        (
            STATUS_HASH + "old or report(first=spec['image']); report(now=spec['image'])",
            "image",
            "assumed",
        ),
    ],
)
def test_an_edit_that_reaches_only_a_job_or_the_status(tmp_path, source, field, expected):
    assert verdict(site_hunt(tmp_path, source, image="a:1"), field) == expected


@pytest.mark.parametrize(
    ("target", "expected"), [("home", "assumed"), ("other", "edit:spec.size/stale-Deployment")]
)
def test_replicas_are_left_to_an_autoscaler(tmp_path, target, expected):
    source = f"""
    wanted = child(site, spec=dict(workload(), replicas=spec["size"]))
    request("POST", under(site, "/apis/apps/v1", "deployments"), wanted, allow=(409,))
    target = dict(apiVersion="apps/v1", kind="Deployment", name={target!r})
    scaler = dict(scaleTargetRef=target, maxReplicas=5)
    ensure(site, "/apis/autoscaling/v2", "horizontalpodautoscalers", spec=scaler)
    """
    assert verdict(site_hunt(tmp_path, source), "size") == expected


@pytest.mark.costly
def test_an_applied_edit_does_not_hide_the_next(tmp_path):
    hunt = site_hunt(tmp_path, "expose(); start_job()", image="a:1")
    first, second = (find_scenario(hunt, each).operations for each in ("size", "image"))
    outcome = hunt.judged(OperatorPlan(0, (*first, second[-1])), ())
    assert outcome.cluster.ignored_fields == (("Site", "spec.image"),)


@pytest.mark.costly
def test_a_script_may_end_with_a_refused_edit(tmp_path):
    hunt = site_hunt(tmp_path, HOLDS_BACK % ("!=", "Immutable", ""))
    outcome = hunt.judged(find_scenario(hunt, "size"), ())
    assert hunt.oracle.complaints(outcome) and not first_run_doubts(hunt.oracle, outcome)


@pytest.mark.costly
def test_a_refused_edit_does_not_excuse_a_resource_that_was_never_ready(tmp_path):
    source = HOLDS_BACK.replace('True, "Applied"', 'spec["size"] > 1, "Quorum"')
    hunt = site_hunt(tmp_path, source % ("!=", "Immutable", ""))
    doubts = first_run_doubts(hunt.oracle, hunt.judged(find_scenario(hunt, "size"), ()))
    assert doubts == ["Site default/home ends with Ready=False (Quorum)"]


@pytest.mark.costly
def test_an_edit_whose_request_is_rejected_is_reported_once(tmp_path):
    source = """
    container = {"name": "a", "image": "a:1", "args": [str(spec["size"])]}
    template = {"spec": {"restartPolicy": "Never", "containers": [container]}}
    ensure(site, "/apis/batch/v1", "jobs", spec={"template": template})
    is_new(site, "configmaps", data={"note": spec["note"]})
    """
    hunt = site_hunt(tmp_path, source, "garbagecollector", size=3, note="a")
    result = hunt.go(Budget(steps=3000), 0, known=KnownFindings("operator"), accepts_all=True)
    assert [each.id for each in result.accepted if ":spec." in each.id] == [
        "operator/operator_requests_eventually_succeed/Site/edit:spec.size/PATCH-jobs-422",
    ]


@pytest.mark.costly
def test_a_job_without_labels_ends_alike_whether_or_not_it_is_written_again(tmp_path):
    source = """
    template = {"spec": {"restartPolicy": "Never", "containers": [{"name": "a", "image": "a:1"}]}}
    ensure(site, "/apis/batch/v1", "jobs", spec={"template": template})
    """
    hunt = site_hunt(tmp_path, source, "garbagecollector")
    result = hunt.go(Budget(steps=3000), 0, known=KnownFindings("operator"), accepts_all=True)
    assert [each.id for each in result.accepted if "labels" in each.id] == []


@pytest.mark.costly
def test_a_message_is_not_taken_for_a_fix(tmp_path):
    hunt = site_hunt(tmp_path, "old or apply()")
    plan = find_scenario(hunt, "size")
    trace = hunt.judged(plan, ()).cluster.trace(UP_TO_DATE_INVARIANT)
    (folder := tmp_path / "changed").mkdir()
    changed = site_hunt(folder, HOLDS_BACK % ("!=", "Updating", "")).program
    result = replay_with_operator(changed, trace, plan)
    assert result.broken == UP_TO_DATE_INVARIANT


@pytest.mark.costly
def test_a_refusal_passes_as_an_assumption(hunt):
    source = """
    is_held = bool(old) and spec["size"] != int(old["data"]["size"])
    is_held or apply()
    report(message="the size cannot change" if is_held else None)
    """
    code, printed = hunt(reconcile_body(source), "--steps", "1", output="text")
    assert code == 0
    assert_documented(printed)
    former = f"--accept={PREFIX}edit:spec.size/refused"
    code, report = hunt(reconcile_body("old or apply()"), "--steps", "1", former)
    assert code == 1 and "edit:spec.size/stale-ConfigMap" in json.dumps(report)
