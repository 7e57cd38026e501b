"""The plugin in a repository of its own: traces are tests, options hunt, failures are reported.

Each session is a process of its own, because invariants that it declares stay declared.
"""

import json

import pytest

from tests.support.apart import run_pytest_in_fork
from tests.support.paths import ROOT
from wavetank.core.traces.trace import Trace
from wavetank.core.traces.trace_file import dump_trace, save_trace
from wavetank.search.hunts.request import HuntRequest

pytest_plugins = ["pytester"]

OWN_INVARIANT = """
from wavetank.invariants import always

@always("raft", source="our runbook")
def member_2_keeps_out(group):
    '''Member 2 is the small machine; it must take no part in elections.'''
    node = group.node(2)
    if node is not None and node.term:
        yield f"member 2 is in term {node.term}"
"""

HUNT_OWN = ("--tank-invariant", "member_2_keeps_out", "--tank-steps", "2000")

MACHINE = """
from hypothesis import Phase, settings

from wavetank.stateful.any_model import machine_for
from wavetank.core.extensions import invariants_for
from wavetank.core.models import model_named

RAFT = model_named("raft")
ASKED = [inv for inv in invariants_for(RAFT) if inv.name == "member_2_keeps_out"]
TestRaft = machine_for(RAFT, RAFT.config(), ASKED).TestCase
TestRaft.settings = settings(phases=[Phase.generate], deadline=None, derandomize=True)
"""


@pytest.fixture(scope="module")
def found() -> Trace:
    """A counterexample of R3."""
    return HuntRequest.of(defect="R3", budget="5000").carry_out().traces[0]


@pytest.fixture
def session(pytester: pytest.Pytester) -> pytest.Pytester:
    """An empty repository; the plugin is loaded as an entry point would."""
    pytester.makeconftest(
        "import sys\n"
        "pytest_plugins = [] if 'wavetank.plugin.plugin' in sys.modules"
        " else ['wavetank.plugin.plugin']"
    )
    return pytester


def _run_pytest(session: pytest.Pytester, *options: str) -> pytest.RunResult:
    return run_pytest_in_fork(session.path, *options)


@pytest.mark.costly
def test_a_trace_with_a_defect_is_two_tests(session: pytest.Pytester, found: Trace) -> None:
    path = save_trace(found, session.path / "traces")
    result = _run_pytest(session, "-v")
    result.stdout.fnmatch_lines(
        [
            f"traces/{path.name}::R3_breaks_{found.invariant} PASSED*",
            f"traces/{path.name}::without_R3_it_holds PASSED*",
        ]
    )
    result.assert_outcomes(passed=2)


@pytest.mark.slow
def test_traces_are_chosen_by_path_and_by_name(session: pytest.Pytester, found: Trace) -> None:
    path = save_trace(found, session.path / "traces")
    _run_pytest(session, f"traces/{path.name}", "-k", "without").assert_outcomes(
        passed=1, deselected=1
    )


@pytest.mark.costly
def test_trace_that_no_longer_reproduces_fails_with_advice(
    session: pytest.Pytester, found: Trace
) -> None:
    parts = json.loads(dump_trace(found))
    parts["actions"][1:] = [{"do": "restart", "member": 1}]
    parts["digests"] = []
    (session.path / "traces").mkdir()
    (session.path / "traces" / "stale.json").write_text(json.dumps(parts))
    result = _run_pytest(session)
    result.assert_outcomes(failed=1, passed=1)
    result.stdout.fnmatch_lines(
        [
            "*step 2 is no longer possible: member 1 restarts: member 1 is already running",
            "*wavetank replay *stale.json --rebase",
        ]
    )
    result.stdout.no_fnmatch_line("*Traceback*")


@pytest.mark.costly
def test_a_trace_that_breaks_without_its_defect_fails(session: pytest.Pytester) -> None:
    """As when a defect has got into the model: the clean model breaks it as well."""
    session.makepyfile(mine=OWN_INVARIANT)
    own = ("--tank-with", "mine.py")
    _run_pytest(session, *own, *HUNT_OWN).assert_outcomes(failed=1)
    (clean,) = (session.path / "traces").iterdir()
    parts = json.loads(clean.read_text())
    (session.path / "traces" / "with.json").write_text(json.dumps({**parts, "defect": "R8"}))
    result = _run_pytest(session, *own)
    result.assert_outcomes(failed=2, passed=1)
    result.stdout.fnmatch_lines(
        ["*: still violated", "*member 2 is in term 1", "*is violated as well*"]
    )


@pytest.mark.slow
def test_a_truncated_trace_is_one_failing_test_with_one_message(
    session: pytest.Pytester, found: Trace
) -> None:
    (session.path / "traces").mkdir()
    (session.path / "traces" / "cut.json").write_text(dump_trace(found)[:200])
    result = _run_pytest(session)
    result.assert_outcomes(failed=1)
    result.stdout.fnmatch_lines(["*cut.json: line *: not JSON*truncated*"])
    result.stdout.no_fnmatch_line("*Traceback*")


@pytest.mark.costly
def test_unrelated_json_files_are_not_collected(session: pytest.Pytester) -> None:
    (session.path / "traces").mkdir()
    others = {
        "spans": b'{"spans": []}',
        "empty": b"",
        "number": b"3",
        "lines": b'{"a": 1}\n{"a": 2}\n{"a"',
        "chrome": b'[{"name": "x", "ph": "B"},',
        "binary": b"\x1f\x8b\xff\xfe\x00",
        "utf-16": '{"spans": []}'.encode("utf-16"),
        "nested": b'{"attachment": {"format": "wavetank trace"}}',
        "raft-spans-0123abcd": b'{"spans": []}',
    }
    for name, content in others.items():
        (session.path / "traces" / f"{name}.json").write_bytes(content)
    assert _run_pytest(session).ret == pytest.ExitCode.NO_TESTS_COLLECTED
    assert (
        "::" not in _run_pytest(session, "--collect-only", "-q", "traces/spans.json").stdout.str()
    )


@pytest.mark.slow
def test_a_reformatted_trace_is_still_collected(session: pytest.Pytester, found: Trace) -> None:
    path = save_trace(found, session.path / "traces")
    path.write_text(json.dumps(json.loads(path.read_text()), sort_keys=True, separators=",:"))
    _run_pytest(session).assert_outcomes(passed=2)


@pytest.mark.slow
def test_an_emptied_trace_fails(session: pytest.Pytester, found: Trace) -> None:
    save_trace(found, session.path / "traces").write_text("")
    _run_pytest(session).assert_outcomes(failed=1)


@pytest.mark.costly
def test_hunt_options_run_only_the_hunt(session: pytest.Pytester) -> None:
    session.makepyfile(test_other="def test_other(): assert False")
    result = _run_pytest(session, "--tank-defect", "R3", "--tank-steps", "5000", "-v")
    result.assert_outcomes(failed=1)
    result.stdout.fnmatch_lines(
        [
            "tank::hunt?raft-R3? FAILED*",
            "*is violated in * steps:",
            "  1. *",
            "FAILED: 1 counterexample (model raft, injected bug R3; *, seed 0, 1 saved)",
            "saved traces/raft-R3-*.json",
            "*wavetank replay /*/traces/raft-R3-*.json",
        ]
    )
    result.stdout.no_fnmatch_line("*Traceback*")
    assert len(list((session.path / "traces").glob("*.json"))) == 1


@pytest.mark.costly
def test_hunt_without_a_finding_passes_and_reports_coverage(
    session: pytest.Pytester,
) -> None:
    result = _run_pytest(session, "--tank-model", "raft", "--tank-steps", "300", "--tank-seed", "5")
    result.assert_outcomes(passed=1)
    result.stdout.fnmatch_lines(["PASSED: no violation found (model raft; *, seed 5)"])


@pytest.mark.slow
def test_an_unknown_setting_is_an_error(session: pytest.Pytester) -> None:
    session.makeini("[pytest]\ntank_invariants = mine.py")
    result = _run_pytest(session)
    assert result.ret == pytest.ExitCode.USAGE_ERROR
    result.stderr.fnmatch_lines(["*tox.ini: unknown setting 'tank_invariants'; *tank_with*"])


@pytest.mark.costly
def test_the_configuration_file_has_the_same_options(session: pytest.Pytester) -> None:
    session.makeini("[pytest]\ntank_steps = 300\ntank_seed = 9\ntank_save = no")
    result = _run_pytest(session, "--tank-model", "raft")
    result.stdout.fnmatch_lines(["PASSED: * (model raft; * steps*, seed 9)"])


@pytest.mark.slow
@pytest.mark.parametrize(
    "options, said",
    [
        (("--tank-model", "rafft"), "unknown model 'rafft'; did you mean 'raft'*"),
        (("--tank-defect", "R33"), "unknown defect 'R33'; did you mean *"),
        (("--tank-model", "raft", "--tank-invariant", "x"), "unknown invariant 'x' *"),
        (("--tank-model", "raft", "--tank-timeout", "soon"), "--tank-timeout soon: expected *"),
        (("--tank-model", "raft", "--tank-seed", "soon"), "--tank-seed soon: expected *"),
        (("--tank-seed=--5", "--tank-model", "raft"), "--tank-seed --5: expected *"),
        (
            ("--tank-model", "raft", "--tank-save", "conftest.py"),
            "--tank-save *cannot be a folder*",
        ),
        (("--tank-with", "none.py"), "none.py: no such file*"),
    ],
)
def test_bad_options_are_one_message(
    session: pytest.Pytester, options: tuple[str, ...], said: str
) -> None:
    result = _run_pytest(session, *options)
    assert result.ret == pytest.ExitCode.USAGE_ERROR
    result.stderr.fnmatch_lines([f"ERROR: {said}"])
    result.stderr.no_fnmatch_line("*Traceback*")


@pytest.mark.costly
def test_failed_machine_prints_its_steps_and_saves_a_trace(session: pytest.Pytester) -> None:
    session.makepyfile(mine=OWN_INVARIANT, test_machine=MACHINE)
    result = _run_pytest(session, "--tank-with", "mine.py", "test_machine.py")
    result.assert_outcomes(failed=1)
    result.stdout.fnmatch_lines(
        ["member_2_keeps_out is violated in 1 step:", "*member 2 is in term *", "* 1. *", "saved *"]
    )
    result.stdout.no_fnmatch_line("*Traceback*")
    (saved,) = (session.path / "traces").iterdir()
    assert saved.name.startswith("raft-member_2_keeps_out-")


@pytest.mark.costly
def test_trace_of_a_custom_invariant_fails_if_that_is_not_loaded(
    session: pytest.Pytester,
) -> None:
    """The file's name is unique: a forked session inherits what other tests have loaded."""
    session.makepyfile(keeps_out=OWN_INVARIANT)
    own = ("--tank-with", "keeps_out.py")
    _run_pytest(session, *own, *HUNT_OWN).assert_outcomes(failed=1)
    result = _run_pytest(session)
    result.assert_outcomes(failed=1)
    result.stdout.fnmatch_lines(["*the trace needs --with keeps_out.py*"])
    _run_pytest(session, *own).stdout.fnmatch_lines(["member_2_keeps_out: still violated"])
    session.makeini("[pytest]\ntank_with = keeps_out.py")
    _run_pytest(session, "traces").stdout.fnmatch_lines(["member_2_keeps_out: still violated"])
    session.makeini("[pytest]")
    session.makepyfile(test_mine="import keeps_out")
    _run_pytest(session, "traces").stdout.fnmatch_lines(["member_2_keeps_out: still violated"])


INTERRUPTED = """
import wavetank.core.runs.shrink as shrinking

def interrupted(attempts):
    raise KeyboardInterrupt

shrinking._delete_chunks = interrupted
"""


@pytest.mark.costly
def test_interrupt_while_shrinking_saves_the_counterexample_and_exits(
    session: pytest.Pytester,
) -> None:
    with (session.path / "conftest.py").open("a") as conftest:
        conftest.write(INTERRUPTED)
    result = _run_pytest(session, "--tank-defect", "R6", "--tank-steps", "20000")
    assert result.ret == pytest.ExitCode.INTERRUPTED
    result.assert_outcomes(failed=1)
    result.stdout.fnmatch_lines(
        ["*raft_one_conf_change_at_a_time is violated in *", "*, 1 saved, interrupted*"]
    )
    assert len(list((session.path / "traces").glob("*.json"))) == 1


@pytest.mark.costly
def test_unwritable_counterexample_is_reported(session: pytest.Pytester) -> None:
    (session.path / "traces").write_text("not a folder")
    result = _run_pytest(session, "--tank-defect", "R3", "--tank-steps", "5000")
    result.assert_outcomes(failed=1)
    result.stdout.fnmatch_lines(
        ["*is violated in * steps:", "  1. *", "not saved: *traces: cannot *"]
    )


@pytest.mark.costly
def test_a_defect_that_is_not_found_is_no_pass(session: pytest.Pytester) -> None:
    result = _run_pytest(session, "--tank-defect", "E10", "--tank-steps", "100")
    result.assert_outcomes(skipped=1)
    result.stdout.fnmatch_lines(["*E10 was not found*"])


@pytest.mark.costly
def test_traces_run_under_xdist_workers(session: pytest.Pytester, found: Trace) -> None:
    pytest.importorskip("xdist")
    save_trace(found, session.path / "traces")
    _run_pytest(session, "-n1").assert_outcomes(passed=2)


@pytest.mark.slow
def test_wavetank_hypothesis_profiles_can_be_selected(session: pytest.Pytester) -> None:
    session.makepyfile(
        "from hypothesis import settings\n"
        "def test_long(): assert settings.default.max_examples == 5000"
    )
    _run_pytest(session, "--hypothesis-profile", "soak").assert_outcomes(passed=1)


@pytest.mark.slow
@pytest.mark.parametrize("asked", ["quick", "soak"])
def test_projects_own_hypothesis_profile_is_preserved(session: pytest.Pytester, asked: str) -> None:
    with (session.path / "conftest.py").open("a") as conftest:
        conftest.write("\nfrom hypothesis import settings\n")
        conftest.write("settings.register_profile('quick', max_examples=3)\n")
    session.makepyfile(
        "from hypothesis import settings\n"
        "def test_profiles():\n"
        "    assert settings.get_profile('quick').max_examples == 3\n"
        f"    assert settings.default.max_examples == {3 if asked == 'quick' else 5000}"
    )
    _run_pytest(session, "--hypothesis-profile", asked).assert_outcomes(passed=1)


@pytest.mark.slow
def test_the_quick_profile_shortens_every_machine(session: pytest.Pytester) -> None:
    session.makepyfile(
        """
        from wavetank.stateful import EtcdMachine, FullMachine, KubeMachine, RaftMachine

        def test_shorter():
            for machine in (EtcdMachine, FullMachine, KubeMachine, RaftMachine):
                used = type("Mine", (machine,), {}).TestCase.settings
                usual = machine.default_examples * machine.default_rules
                assert used.max_examples * used.stateful_step_count <= usual / 2
        """
    )
    _run_pytest(session, "--hypothesis-profile", "quick").assert_outcomes(passed=1)


@pytest.mark.costly
def test_a_hunt_that_checked_nothing_fails(session: pytest.Pytester) -> None:
    options = ("--tank-model", "raft", "--tank-invariant", "two_leaders_at_once")
    session.makepyfile(
        targets="from wavetank import sometimes\n"
        "@sometimes('raft')\n"
        "def two_leaders_at_once(group): return len(group.leaders()) > 1"
    )
    result = _run_pytest(session, *options, "--tank-with", "targets.py", "--tank-steps", "20")
    result.assert_outcomes(failed=1)
    result.stdout.fnmatch_lines(["*a coverage target cannot be violated*"])


@pytest.mark.slow
def test_help_has_one_group(session: pytest.Pytester) -> None:
    result = _run_pytest(session, "--help")
    result.stdout.fnmatch_lines(
        ["wavetank: simulator and model checker for Kubernetes:", "  --tank-model=MODEL *"]
    )


@pytest.mark.slow
def test_the_root_conftest_loads_the_plugin_where_it_is_not_installed(
    session: pytest.Pytester, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setenv("PYTEST_DISABLE_PLUGIN_AUTOLOAD", "1")
    root = ROOT
    session.makeconftest((root / "conftest.py").read_text())
    monkeypatch.setenv("PYTHONPATH", str(root))
    _run_pytest(session, "--tank-model", "raft", "--tank-steps", "100").assert_outcomes(passed=1)


PROPERTY = """
import sys
from types import ModuleType

from hypothesis import given, strategies
from hypothesis.internal.conjecture import providers

ours = sys.modules["wavetank.unseen"] = ModuleType("wavetank.unseen")
ours.__file__, parsed = __file__, []
providers.is_local_module_file = lambda file: file == __file__
providers.constants_from_module = lambda each: parsed.append(each.__name__) or providers.Constants()
providers._sys_modules_len, providers._seen_modules = None, set()

@given(strategies.none())
def test_it(nothing):
    assert parsed == [__name__]
"""


@pytest.mark.slow
def test_hypothesis_takes_constants_from_the_project_only(session: pytest.Pytester) -> None:
    session.makepyfile(test_property=PROPERTY)
    _run_pytest(session).assert_outcomes(passed=1)


SCALES_DOWN = """
from hypothesis.stateful import invariant, rule
from wavetank import Deployment
from wavetank.stateful import KubeMachine

class Shop(KubeMachine):
    start_converged, faults, user_operations = True, {}, []

    @rule()
    def scale_down(self):
        self.kubectl.scale("web", 1)

    @invariant()
    def first(self):
        assert self.state.get(Deployment, "web").spec.replicas >= %d, "old reason"

    @invariant()
    def second(self):
        assert self.state.get(Deployment, "web").spec.replicas >= %d, "new reason"

TestShop = Shop.TestCase
"""


@pytest.mark.costly
def test_a_trace_that_now_violates_another_invariant_names_that_one(tmp_path, wavetank):
    test = tmp_path / "test_shop.py"
    test.write_text(SCALES_DOWN % (2, 0))
    assert "old reason" in run_pytest_in_fork(tmp_path, "test_shop.py").stdout.str()
    test.write_text(SCALES_DOWN % (-1, 2))
    output = run_pytest_in_fork(tmp_path, "traces").stdout.str()
    assert "fails differently now" in output and "new reason" in output
    assert "old reason" not in output
    test.write_text(SCALES_DOWN % (-1, -1))
    (trace,) = (tmp_path / "traces").glob("*.json")
    replayed = wavetank("replay", str(trace), "--with", "test_shop.py")
    assert replayed.stdout.startswith("This trace no longer fails.")


@pytest.mark.costly
def test_a_replay_says_when_it_takes_other_steps_than_the_trace(tmp_path, wavetank):
    test, source = tmp_path / "test_shop.py", SCALES_DOWN % (2, 0)
    test.write_text(source)
    run_pytest_in_fork(tmp_path, "test_shop.py")
    (trace,) = (tmp_path / "traces").glob("*.json")
    command = ("replay", str(trace), "--with", "test_shop.py")
    assert "the trace has" not in wavetank(*command).stdout
    test.write_text(source.replace("self.kubectl.", 'self.kubectl.scale("web", 4); self.kubectl.'))
    assert "the trace has 1 step; run again on Shop, it took 2" in wavetank(*command).stdout


@pytest.mark.slow
def test_a_soak_draws_new_runs_on_a_ci_system(session: pytest.Pytester) -> None:
    session.makeconftest("from hypothesis import settings\nsettings.load_profile('ci')")
    session.makepyfile(
        "from hypothesis import settings\ndef test_new(): assert not settings.default.derandomize"
    )
    _run_pytest(session, "--hypothesis-profile", "soak").assert_outcomes(passed=1)
