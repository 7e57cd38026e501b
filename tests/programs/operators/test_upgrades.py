"""``--from``: the new version of an operator takes over what the old one has created."""

import pytest

from tests.docs.output import assert_documented
from tests.programs.operators.support import (
    CASES,
    WITH_PODS,
    case_config,
    database_operator,
    find_scenario,
    write_fault,
)
from tests.programs.operators.test_accepted_findings import hunt as hunt
from tests.programs.operators.test_accepted_findings import write_operator
from tests.programs.operators.test_unapplied_edits import PREFIX, reconcile_body
from wavetank.checks.known_findings import KnownFindings
from wavetank.cli import main
from wavetank.core.traces.replay import replay
from wavetank.programs.operators.cluster import UP_TO_DATE_INVARIANT
from wavetank.programs.operators.findings import FindingLedger
from wavetank.programs.operators.hunt import OperatorHunt
from wavetank.programs.operators.program import OperatorProgram
from wavetank.programs.operators.runner import PythonRunner
from wavetank.search.hunts.budget import Budget


def upgrade_hunt(tmp_path, option, controllers="none"):
    runner = PythonRunner(
        database_operator(tmp_path, option), old_program=database_operator(tmp_path)
    )
    return OperatorHunt(runner, case_config(controllers=controllers), has_upgrade=True)


@pytest.mark.costly
def test_a_restart_of_pods_is_reported_with_its_cause(tmp_path):
    hunt = upgrade_hunt(tmp_path, "new_image", WITH_PODS)
    assert hunt.judged(find_scenario(hunt, "upgrades"), ()).cluster.broken == ()
    (note,) = hunt.notes
    assert "restarts Pod default/home-0: StatefulSet default/home changes in spec.template" in note


@pytest.mark.costly
def test_finalizer_of_the_old_version_must_be_removed(tmp_path):
    hunt = upgrade_hunt(tmp_path, "new_finalizer")
    assert "before it tested the upgrade" in hunt.go(Budget(seconds=0), 0).doubts[0]
    cluster = hunt.judged(find_scenario(hunt, "upgrades", "deletes Site"), ()).cluster
    assert cluster.broken == ("operator_eventually_removes_its_finalizer",)


def write_version(folder, source):
    folder.mkdir()
    return write_operator(folder, reconcile_body(source))


def versions_hunt(folder, old, new):
    old, new = (
        OperatorProgram(write_version(folder / n, e)) for n, e in (("old", old), ("new", new))
    )
    return OperatorHunt(PythonRunner(new, old_program=old), case_config(), has_upgrade=True)


def finding_ids(hunt, *words):
    plan = find_scenario(hunt, *words)
    ledger = FindingLedger(KnownFindings("operator"), hunt.oracle, lambda: hunt._order.operations)
    sightings = ledger.sightings(plan, hunt.judged(plan, ()))
    return [str(each.id).removeprefix(PREFIX) for each in sightings]


def create(name="'home'", labels=None, **data):
    """The source that creates a ConfigMap, unless it exists. Name and values are expressions."""
    values = ", ".join(f"{key}={value}" for key, value in data.items())
    meta = f"dict(child(site)['metadata'], name={name}, labels={labels})"
    return f"import secrets; is_new(site, 'configmaps', metadata={meta}, data=dict({values}))\n"


def deployment(container):
    return f"""
wanted = workload()
wanted["template"]["spec"]["containers"][0].update({container})
request("POST", under(site, "/apis/apps/v1", "deployments"), child(site, spec=wanted), allow=(409,))
"""


HOME, TOKEN = create(a="'1'"), "secrets.token_hex(8)"
UNLESS_ANY = "if not request('GET', under(site, '/api/v1', 'configmaps'))['items']: "
GENERATED = (
    "is_new(site, 'secrets', metadata=dict(child(site)['metadata'], name='', generateName='a-'))"
)
LEFT = "the upgrade leaves ConfigMap default/home behind"
DIFFERS = "may differ from a fresh installation in "


@pytest.mark.costly
@pytest.mark.parametrize(
    ("old", "new", "subjects", "note"),
    [
        (HOME, f"{HOME}old or expose()", ["missing-Ingress"], ""),
        (HOME, create(a="'2'"), ["ConfigMap.data.a"], ""),
        (HOME, create(a="'1'", b=TOKEN), ["ConfigMap.data.b"], ""),
        (HOME, create(a="'2'") + "old or expose()", ["missing-Ingress", "ConfigMap.data.a"], ""),
        (deployment("image='a:1'"), deployment("image='a:2'"), ["Deployment.spec.template"], ""),
        (deployment("args=['a']"), deployment("args=['a', 'b']"), ["Deployment.spec.template"], ""),
        (deployment("args=['a', 'b']"), deployment("args=['a']"), [], f"{DIFFERS}spec.template"),
        (HOME, UNLESS_ANY + create("'page'", a="'1'"), ["missing-ConfigMap"], LEFT),
        (HOME, create("'page'", a="'1'"), [], LEFT),
        (create(a="'1'", b="'1'"), HOME, [], f"{DIFFERS}data.b"),
        (create(labels={"version": "1"}), create(labels={"version": "2"}), [], DIFFERS),
        (HOME, f"{HOME}spec['image'] = 'a:1'; old or start_job()", [], "installation needs Job"),
        (create(a=TOKEN), create(a=f"{TOKEN} + 'x'"), [], ""),
        (UNLESS_ANY + create(f"'a-' + {TOKEN}"), UNLESS_ANY + create(f"'a-x' + {TOKEN}"), [], ""),
        (f"old or {GENERATED}\n{HOME}", f"old or {GENERATED}\n{HOME}", [], ""),
        (
            f"old or {GENERATED}\n{HOME}",
            f"old or ({GENERATED}, {GENERATED})\n{HOME}",
            ["count-Secret"],
            "",
        ),
    ],
    ids=range(16),
)
@pytest.mark.usefixtures("shared_fork_server")
def test_an_upgrade_is_compared_with_a_fresh_installation(tmp_path, old, new, subjects, note):
    hunt = versions_hunt(tmp_path, old, new)
    assert finding_ids(hunt, "upgrades") == [f"upgrade/{each}" for each in subjects]
    listed = [each for each in hunt.notes if "restarts no pod" not in each]
    assert [note in each for each in listed] == [True] * bool(note)


@pytest.mark.costly
def test_what_an_upgrade_leaves_or_omits_is_not_blamed_on_a_later_edit(tmp_path):
    hunt = versions_hunt(tmp_path, "apply()", "expose()")
    assert finding_ids(hunt, "upgrades", "size") == []
    (folder := tmp_path / "omits").mkdir()
    hunt = versions_hunt(folder, "apply()", "apply(); old or expose()")
    assert finding_ids(hunt, "upgrades", "size") == []
    cluster = hunt.judged(find_scenario(hunt, "upgrades"), ()).cluster
    trace = cluster.trace(UP_TO_DATE_INVARIANT)
    assert [each.evidence for each in replay(trace).findings] == [trace.evidence]


@pytest.mark.costly
def test_a_crash_in_a_migration_is_found(tmp_path):
    new = """
    if old:
        request("DELETE", under(site, "/api/v1", "configmaps") + "/home")
    if old or "status" not in site:
        expose(); report(phase="Up")
    """
    hunt = versions_hunt(tmp_path, "apply(); report(phase='Up')", new)
    plan = find_scenario(hunt, "upgrades")
    assert not hunt.judged(plan, ()).cluster.broken
    (shape,) = (e for e, _ in hunt.oracle.fault_free(plan).cluster.crash_points if "DELETE" in e)
    cluster = hunt.judged(plan, (write_fault(shape, "killed"),)).cluster
    assert cluster.broken == ("operator_converges_to_fault_free_state",)


@pytest.mark.costly
@pytest.mark.parametrize("start", ["- create: Site/home\n", ""])
def test_an_upgrade_in_a_script_is_compared(hunt, tmp_path, start):
    (tmp_path / "script.yaml").write_text(start + "- {patch: Site/home, with: {spec: {size: 2}}}")
    old = write_version(tmp_path / "old", "apply(); report(phase='Up')")
    new = reconcile_body("'status' in site or is_new(site, 'secrets')\nexpose()")
    options = ("--from", old, "--script", "script.yaml", "--steps", "1", "--faults", "none")
    code, printed = hunt(new, *options, output="text")
    assert code == 1 and printed.count("id: ") == 1
    assert_documented(printed)


@pytest.mark.parametrize(
    ("old", "message"), [("", "is empty"), ("'old", "quotation"), ("./absent", "cannot execute")]
)
def test_invalid_old_command_is_reported(old, message, capsys):
    assert main(["hunt", "--operator", str(CASES / "site.yaml"), "--from", old, "--", "true"]) == 2
    assert message in capsys.readouterr().err
