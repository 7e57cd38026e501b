"""pytest's captured output and log have only the reported run, and a warning is no failed run."""

import re

import pytest

from tests.plugin.functions.projects import run_project

pytestmark = pytest.mark.costly

NOISY = """
    log = logging.getLogger("app")

    def noisy(tank):
        seen = read(tank)
        tank.kubectl.patch("configmap/hits", {"data": {"n": str(seen + 1)}})
        log.warning("has logged %d", seen)
        print("has printed", seen)
        os.write(2, b"has written\\n")

    def race(tank):
        tank.concurrently(lambda: noisy(tank), lambda: noisy(tank))
        assert read(tank) == 2

    def test_failed_function(tank, hits):
        race(tank)

    class Machine(RunbookMachine):
        built_in_rules = False

        @procedure
        def go(self):
            assert self.kubectl.create(config_map("hits", n="0"))
            race(self)

    class TestMachine(Machine.TestCase):
        pass
"""


def captured(output, section):
    """Return the lines of each section with that name."""
    texts = re.findall(rf"-+ Captured {section} call -+\n(.*?)\n(?=[-_=]{{3}})", output, re.DOTALL)
    return [each.splitlines() for each in texts]


def test_a_failure_has_the_output_of_its_run_and_a_pass_has_none(tmp_path):
    passing = """
    def test_passed_fixtures(tank, hits, caplog, capsys):
        tank.concurrently(lambda: noisy(tank), lambda: noisy(tank))
        assert len(caplog.messages) == 2
        assert capsys.readouterr().out.count("has printed") == 2
        print("left unread")

    def test_passed_ordinary():
        print("no simulation")
    """
    session = run_project(tmp_path, NOISY + passing, "-rP")
    assert sorted(session.outcomes.values()) == ["failed", "failed", "passed", "passed"]
    assert captured(session.output, "stdout") == [*[["has printed 0"] * 2] * 2, ["no simulation"]]
    assert captured(session.output, "stderr") == [["has written"] * 2] * 2
    logs = captured(session.output, "log")
    assert [[line[-12:] for line in each] for each in logs] == [["has logged 0"] * 2] * 2
    for name in ("test_failed_function", "TestMachine::runTest"):
        rows = re.findall(
            r"client (\d) \(noisy\).*WARNING app: has logged 0", session.reports[name]
        )
        assert rows == ["2", "1"]

    replayed = run_project(tmp_path, NOISY, "traces", "-k", "holds_now")
    assert captured(replayed.output, "stdout") == [["has printed 0"] * 2] * 2


@pytest.mark.parametrize("options", [("-s",), ("-p", "no:logging", "--capture=sys")])
def test_the_report_has_the_log_without_those_of_pytest(tmp_path, options):
    session = run_project(tmp_path, NOISY, *options, "-k", "function")
    assert session.reports["test_failed_function"].count("WARNING app: has logged 0") == 2


def test_a_warning_that_is_an_error_is_no_counterexample(tmp_path):
    source = """
    import warnings

    def outdated():
        warnings.warn("is outdated", DeprecationWarning)

    def test_failed_in_a_client(tank):
        tank.concurrently(outdated, lambda: None)

    def test_failed_in_one_schedule(tank, hits):
        tank.concurrently(lambda: add_one(tank), lambda: add_one(tank))
        if read(tank) != 2:
            outdated()

    def test_failed_plain(tank_simulation):
        tank_simulation().run_for(1)
        outdated()

    class Machine(RunbookMachine):
        @rule()
        def go(self):
            outdated()

    class TestMachine(Machine.TestCase):
        pass
    """
    session = run_project(tmp_path, source, "-W", "error::DeprecationWarning")
    assert list(session.outcomes.values()) == ["failed"] * 4
    assert all("DeprecationWarning: is outdated" in each for each in session.reports.values())
    assert not session.traces
    assert "counterexample" not in session.output.replace(tmp_path.name, "")
