"""Habits of public operators that must not cause a false finding, a wrong cause or a hang."""

import os

import pytest

from tests.programs.operators.support import (
    EXAMPLES,
    MAPS,
    WITH_PODS,
    hunt_for,
    run_creation_scenario,
    small_cluster,
    write_fault,
    write_operator_file,
)
from tests.programs.operators.test_as_shipped import MANAGER
from wavetank.cli.operator import print_timeline
from wavetank.core.errors import BadInput
from wavetank.programs.operators.failures import OperatorFailures
from wavetank.programs.operators.hunt import OperatorHunt
from wavetank.programs.operators.installation import load_operator_cluster
from wavetank.programs.operators.plan import OperatorPlan
from wavetank.programs.operators.program import OperatorProgram
from wavetank.programs.operators.request_text import describe_failed_attempts
from wavetank.programs.operators.samples import read_with_samples

CREATES_MAP = """
def reconcile(site):
    ask("POST", MAPS, child(site, "page"))
"""


@pytest.fixture(autouse=True)
def _working_directory(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)


@pytest.mark.costly
def test_state_left_in_a_file_is_bad_input(tmp_path):
    source = """
    import sqlite3
    db = sqlite3.connect("sites.db", isolation_level=None)
    db.execute("create table if not exists done (name primary key)")
    def reconcile(site):
        if db.execute("insert or ignore into done values ('page')").rowcount:
            ask("POST", MAPS, child(site, "page"))
    """
    with pytest.raises(BadInput, match=r"leaves sites\.db behind.*creates fewer objects"):
        run_creation_scenario(hunt_for(tmp_path, source))


@pytest.mark.costly
@pytest.mark.parametrize("is_result", [True, False])
def test_the_result_of_a_kopf_handler_is_not_compared_after_a_fault(tmp_path, is_result):
    pytest.importorskip("kopf")
    source = f"""
    import kopf
    del main

    @kopf.on.create("websites")
    def created(body, patch, **_):
        result = str(ask("POST", MAPS, child(body, "page"))["code"])
        {"return result" if is_result else "patch.status['phase'] = result"}
    """
    hunt = hunt_for(tmp_path, source)
    outcome = run_creation_scenario(hunt, write_fault(f"POST {MAPS}", "killed"))
    assert outcome.faults and bool(outcome.cluster.broken) != is_result
    assert any("status.created" in each for each in hunt.notes) == is_result
    assert "kopf" in outcome.cluster.user_agents


def test_the_log_of_a_kopf_command_names_its_handlers():
    failures = OperatorFailures(lambda: 0, str)
    log = b"[INFO] [a/b] Handler 'sync/spec' succeeded.\n[INFO] [a/b] Timer 'tick' succeeded.\n"
    failures.read_log = lambda offset: log[offset:]
    failures.follow_log()
    assert failures.logged_handlers == {"sync/spec"}


@pytest.mark.slow
def test_writes_of_only_a_timestamp_are_printed_once(tmp_path, capsys):
    source = """
    def reconcile(site):
        set_status(site, phase="Up", seen=time.strftime("%Y-%m-%dT%H:%M:%SZ", time.gmtime()))
    """
    print_timeline(run_creation_scenario(hunt_for(tmp_path, source)).cluster.story)
    _, first, repeated = capsys.readouterr().out.splitlines()
    assert "status.phase" in first and repeated.endswith("later writes of only this timestamp)")


@pytest.mark.parametrize(
    ("outer", "given", "expected"),
    [
        ("[small]", "samples", ["listed"]),
        ("[small/draft.yaml, big]", "samples", ["draft", "other"]),
        ("[]", "samples", ["listed", "other"]),
        ("[small, .]", ".", ["listed"]),
    ],
)
def test_nested_kustomizations_choose_the_samples(tmp_path, outer, given, expected):
    files = {"kustomization.yaml": f"resources: {outer}"}
    files["small/kustomization.yml"] = "resources: [listed.yaml]"
    for name in ("small/listed", "small/draft", "big/other"):
        meta = f"metadata: {{name: {name.partition('/')[2]}}}"
        files[f"{name}.yaml"] = f"apiVersion: v1\nkind: ConfigMap\n{meta}"
    for name, text in files.items():
        (path := tmp_path / "samples" / name).parent.mkdir(parents=True, exist_ok=True)
        path.write_text(text)
    objects = read_with_samples([given], lambda note: None).objects
    assert sorted(each.metadata.name for each in objects) == expected


@pytest.mark.slow
def test_log_file_is_harmless(tmp_path):
    outcome = run_creation_scenario(hunt_for(tmp_path, f"{CREATES_MAP}open('log', 'a').write('x')"))
    assert (outcome.written_files, outcome.cluster.broken) == (("log",), ())


@pytest.mark.costly
@pytest.mark.parametrize("gives_up", [True, False])
def test_denied_read_after_restart_is_a_finding_only_while_retried(tmp_path, gives_up):
    source = f"""{CREATES_MAP}
def probe():
    is_restart = bool(ask("GET", SITES)["items"])
    for _ in range(1000 if is_restart and not {gives_up} else 9):
        print("ERROR", ask("GET", "/api/v1/nodes")["code"])
        time.sleep(7)
threading.Thread(target=probe).start()
"""
    (tmp_path / "manager.yaml").write_text(MANAGER)
    config = small_cluster(load_operator_cluster([str(EXAMPLES), "manager.yaml"]), WITH_PODS)
    hunt = OperatorHunt(OperatorProgram(str(write_operator_file(tmp_path, source))), config)
    crash = write_fault(f"POST {MAPS}", "killed", 60)
    outcome = hunt.run_patiently(OperatorPlan(0, hunt.user.scenarios()[0].operations, (crash,)))
    assert outcome.faults and outcome.cluster.permissions.missing
    assert outcome.cluster.broken == (() if gives_up else ("operator_requests_eventually_succeed",))


@pytest.mark.slow
def test_error_loop_without_a_pause_names_the_error(tmp_path):
    source = "import logging\ndef reconcile(site):\n    while True: logging.error('no broker')"
    with pytest.raises(BadInput, match="retries without a pause after no broker"):
        run_creation_scenario(hunt_for(tmp_path, source))


@pytest.mark.slow
def test_missing_token_file_is_undecided(tmp_path):
    source = """
    import logging
    def reconcile(site):
        try:
            open("absent/kubernetes.io/serviceaccount/token")
        except OSError:
            logging.exception("will retry")
            ask("PATCH", f"{SITES}/home", {"metadata": {"annotations": {"at": str(time.time())}}})
    """
    hunt = hunt_for(tmp_path, source)
    assert not run_creation_scenario(hunt).cluster.broken and hunt.undecided
    assert "but a command can" in describe_failed_attempts([*hunt.unanswered])


@pytest.mark.slow
def test_package_runs_its_main_module(tmp_path):
    (tmp_path / "app").mkdir()
    write_operator_file(tmp_path, CREATES_MAP).rename("app/__main__.py")
    hunt = OperatorHunt(OperatorProgram("app"), load_operator_cluster([str(EXAMPLES)]))
    assert run_creation_scenario(hunt).cluster.created


@pytest.mark.slow
def test_handlers_imported_by_the_main_block_are_registered(tmp_path):
    (tmp_path / "kopf.py").write_text(
        "handlers = []\nget_default_registry = object\nasync def operator(**_): handlers[0]()"
    )
    (tmp_path / "late.py").write_text(
        "import kopf, my_operator\nkopf.handlers += [my_operator.main]"
    )
    source = f"{CREATES_MAP}import kopf\nif __name__ == '__main__':\n    import late"
    assert run_creation_scenario(hunt_for(tmp_path, source)).cluster.created


@pytest.mark.costly
def test_module_patched_into_a_library_applies_at_every_start(tmp_path, monkeypatch):
    library = tmp_path / "site-packages" / "naming"
    library.mkdir(parents=True)
    (library / "__init__.py").write_text("from naming.defaults import NAME")
    (library / "defaults.py").write_text("NAME = 'original'")
    monkeypatch.setenv("PYTHONPATH", str(library.parent), prepend=os.pathsep)
    source = """
    sys.modules["naming.defaults"] = patch = type(sys)("patch")
    patch.NAME = "patched"
    import naming
    def reconcile(site):
        ask("POST", MAPS, child(site, naming.NAME))
    """
    outcome = run_creation_scenario(
        hunt_for(tmp_path, source), write_fault(f"POST {MAPS}", "killed")
    )
    assert [each.metadata.name for each in outcome.cluster.created] == ["patched"]


@pytest.mark.costly
@pytest.mark.parametrize(("after_crash", "is_wrong"), [("Saved", False), ("Lost", True)])
def test_a_scheduled_change_is_no_effect_of_the_fault_that_prolongs_a_run(
    tmp_path, after_crash, is_wrong
):
    source = f"""
    STARTED = time.time() % 3600

    def reconcile(site):
        for name in ("first", "second"):
            ask("POST", MAPS, child(site, name))
        is_due = time.time() % 3600 > 340
        set_status(site, phase=({after_crash!r} if STARTED > 1 else "Saved") if is_due else "Set")
    """
    hunt = hunt_for(tmp_path, source)
    crash = write_fault("POST */configmaps", "killed", 140)
    outcome = run_creation_scenario(hunt, crash)
    assert outcome.cluster.broken == ("operator_converges_to_fault_free_state",)
    later = hunt.run_patiently(OperatorPlan(0, outcome.operations, (crash,)))
    assert bool(later.cluster.broken) == is_wrong
