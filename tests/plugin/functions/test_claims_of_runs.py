"""A claim belongs to the run that makes it."""

import json
from zlib import crc32

import pytest

from tests.plugin.functions.projects import run_project
from tests.support.apart import run_pytest_in_fork

pytestmark = pytest.mark.slow


@pytest.fixture(autouse=True)
def brief_reports(monkeypatch):
    monkeypatch.delenv("WAVETANK_FULL_REPORTS")


LATE_REPAIR = """
    @pytest.mark.tank(vary=())
    @given(limit=st.integers(LIMITS))
    def test_OUTCOME_drawn(tank, hits, limit):
        tank.claim(lambda state: read(tank) == 1, within=limit)
        tank.run_for(30)
        add_one(tank)
"""


@pytest.mark.costly
def test_each_run_has_its_own_deadline(tmp_path):
    in_time = LATE_REPAIR.replace("LIMITS", "60, 600").replace("OUTCOME", "passed")
    too_late = LATE_REPAIR.replace("LIMITS", "10, 60").replace("OUTCOME", "failed")
    session = run_project(tmp_path, in_time + too_late)
    session.assert_named_outcomes()
    assert "test_passed_drawn: condition held" in session.output
    assert "test_failed_drawn(limit=10)" in session.reports["test_failed_drawn"]


@pytest.mark.costly
def test_a_claim_applies_only_in_the_runs_that_make_it(tmp_path):
    session = run_project(
        tmp_path,
        """
        def is_zero(state):
            return state.get("ConfigMap", "hits").data["n"] == "0"

        @given(adds=st.booleans())
        def test_passed_other_branch(tank, hits, adds):
            if adds:
                add_one(tank)
            else:
                tank.claim(is_zero)

        @pytest.mark.tank(lost_replies=True)
        def test_failed_only_after_an_injection(tank, hits):
            if not tank.kubectl.patch("configmap/hits", {"data": {"n": "1"}}):
                tank.claim(is_zero)

        @pytest.mark.tank(restart_after=5)
        def test_failed_first_claim_outlives_the_kill(tank, hits):
            if read(tank) == 0:
                tank.claim(lambda state: read(tank) < 2)
            else:
                tank.claim(lambda state: read(tank) > 0)
            add_one(tank)
            tank.run_for(1)

        @pytest.mark.tank(restart_after=5)
        def test_failed_deadline_outlives_the_kill(tank, hits):
            tank.claim(lambda state: read(tank) == 1, within=12)
            tank.run_for(10)
            tank.kubectl.patch("configmap/hits", {"data": {"n": "1"}})
        """,
    )
    session.assert_named_outcomes()
    assert "test_passed_other_branch: is_zero held" in session.output


def test_a_trace_whose_claim_has_a_checksum_replays(tmp_path):
    """Until 0.13, the name of a claim with drawn arguments could end in one."""
    source = LATE_REPAIR.replace("LIMITS", "10, 20").replace("OUTCOME", "failed")
    run_project(tmp_path, source)
    (file,) = tmp_path.glob("traces/*.json")
    trace = json.loads(file.read_text())
    assert trace["invariant"] == "condition"
    identity = b"condition(within=10) tank.claim(lambda state: read(tank) == 1, within=limit)"
    name = f"condition_{crc32(identity):08x}"
    file.write_text(json.dumps(trace | {"invariant": name}))
    failed = run_pytest_in_fork(tmp_path, "-k", "json")
    failed.assert_outcomes(failed=1, deselected=1)
    assert "condition:" not in failed.stdout.str()  # as it would for another check

    test = tmp_path / "test_project.py"
    test.write_text(test.read_text().replace("run_for(30)", "run_for(1)"))
    run_pytest_in_fork(tmp_path, "-k", "json").assert_outcomes(passed=1, deselected=1)


def test_a_stored_failure_is_repeated_after_the_test_has_got_a_claim(tmp_path):
    source = """
        @settings(database=DirectoryBasedExampleDatabase("examples"), phases=PHASES)
        @given(size=st.integers(0, 5))
        def test_failed_stored(tank, size):
            CLAIM
            assert size < 2
    """
    header = """
        from hypothesis import Phase
        from hypothesis.database import DirectoryBasedExampleDatabase
        settings.load_profile("default")
    """
    first = source.replace("PHASES", "list(Phase)").replace("CLAIM", "pass")
    run_project(tmp_path, header + first, "--tank-save=no", seed=None).assert_named_outcomes()
    claim = "tank.claim(lambda state: True)"
    second = source.replace("PHASES", "[Phase.reuse]").replace("CLAIM", claim)
    session = run_project(tmp_path, header + second, "--tank-save=no", seed=None)
    session.assert_named_outcomes()
    assert "assert size < 2" in session.reports["test_failed_stored"]


@pytest.mark.parametrize("call", ["claim(lambda state: False)", "inject('crash_node')"])
def test_a_fork_cannot_act_on_its_copy_of_the_run(tmp_path, call):
    session = run_project(
        tmp_path,
        f"""
        import multiprocessing

        def test_failed_fork(tank):
            child = multiprocessing.get_context("fork").Process(target=lambda: tank.{call})
            child.start()
            child.join()
        """,
    )
    session.assert_named_outcomes()
    assert "a child process has sent a request" in session.reports["test_failed_fork"]
