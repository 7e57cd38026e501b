"""Internal classes, keywords, pickles and paths of release caa8cdb3, after they were renamed."""

import pickle
from importlib import import_module
from inspect import signature
from pathlib import Path
from unittest import mock

import cloudpickle
import pytest

from tests.checks.small_inputs import as_text, service, workload
from wavetank.checks.options import CheckOptions
from wavetank.core.defects.source_edit import SourceEdit, apply_edits
from wavetank.engine.answers import Answer, Answers, Question
from wavetank.invariants.statements import Symptom
from wavetank.manifests.read import read_manifests_text
from wavetank.model.controllers.stateful_set import members
from wavetank.search.causes import Cause
from wavetank.selftest.mutants.campaign import find_model_files

pytestmark = pytest.mark.filterwarnings("ignore::DeprecationWarning")


def former(reference):
    module, _, name = reference.partition(":")
    return getattr(import_module(f"wavetank.{module}"), name)


def load_former_pickle(reference, **state):
    """Load what ``pickle.dumps`` wrote for an attrs instance of the class."""
    name = f"cwavetank.{reference}\n".replace(":", "\n").encode()
    return pickle.loads(b"\x80\x02" + name + b")\x81" + pickle.dumps(state, 2)[2:-1] + b"b.")


def test_a_named_tuple_takes_a_former_keyword():
    step = former("explore.raft.bundles:BundleStep")
    others = dict.fromkeys(set(step._fields) - {"notified"})
    assert step(told=("a",), **others).notified == ("a",)


def test_an_inherited_method_takes_a_former_keyword():
    hunt = former("operators.process.parallel:ParallelProcessHunt")
    with pytest.raises(AttributeError, match="in_phase"):  # its body has begun
        hunt.repeat(object(), None, "name", symptoms=set())


def test_machine_timelines_is_still_a_class():
    assert callable(former("stateful.timelines:MachineTimelines")().failure_for_case)


def test_the_symptom_of_a_real_cause_is_text():
    real_cause = former("real.findings:Cause")
    old = real_cause("1.34.3", "inv", "", "scheduler", "missing")
    new = Cause("inv", Symptom("missing"), component="scheduler", release="1.34.3")
    assert old.symptom == new.symptom == "missing"
    assert isinstance(new, real_cause)
    assert {old} == {new}


def test_former_pickles_load():
    options = load_former_pickle("checks.hunt_options:HuntOptions", wishes=2)
    mix = load_former_pickle("drivers.walks:StrategyMix", calm=0.1)
    group = load_former_pickle("hunts.causes:Cause", trace=None, variant="v", times=2)
    fields = {"release": "1.34.3", "invariant": "i", "bug": "", "component": "", "symptom": "s"}
    assert (options.max_user_operations, mix.recovery_share) == (2, 0.1)
    assert (group.times, group.cause) == (2, None)
    assert load_former_pickle("real.findings:Cause", **fields).symptom == "s"


def test_patching_a_former_name_patches_the_function(monkeypatch):
    original = members.is_running_and_available
    with mock.patch.object(members, "runs", len):
        assert members.is_running_and_available is len
    assert members.is_running_and_available is original
    with monkeypatch.context() as patch:
        patch.setattr(members, "runs", len)
        assert members.is_running_and_available is len
    assert members.is_running_and_available is original


def test_a_module_can_be_sent_to_a_worker():
    assert pickle.loads(cloudpickle.dumps(members)) is members


@pytest.mark.parametrize(
    "old",
    [
        "return pod is not None and not is_deleting(pod) and runs(pod, min_ready_seconds, now)",
        "return former_local is not None and",
    ],
)
def test_a_source_edit_may_quote_a_line_that_is_now_wrapped_or_a_renamed_local(old):
    new = old.replace("is not None and", "is None or")
    with apply_edits([SourceEdit(members.__name__, "is_healthy", old, new)]):
        assert members.is_healthy(None, 0, 0)
    assert not members.is_healthy(None, 0, 0)


def test_former_model_paths_select_the_moved_files():
    files = find_model_files(["model/controllers/budget.py"])
    assert files == (Path("model/controllers/pdb_status.py"),)
    assert Path("model/assembled/network.py") in find_model_files(["model/worlds"])


def test_the_search_loop_can_be_told_known_causes():
    loop = former("search.hunts.loop:SearchLoop")(former("search.hunts.budget:Budget")())
    cause = Cause("inv", Symptom("missing"))
    assert not loop.is_known(cause)
    loop.add_known([cause])
    assert loop.is_known(cause)


def test_a_machine_test_reaches_its_reductions_by_the_former_names():
    test = former("stateful.phases.context:MachineTest")(former("stateful:RaftMachine"))
    with test.reduced(reduction := object()):
        assert test.setups.reduction is reduction
    assert test.setups.reduction is None
    test.setups.slices = slices = object()
    assert test.reduced_setups is slices


def test_play_to_peak_needs_no_run_times_under_its_former_path():
    parameters = signature(former("checks.timelines.cron_jobs:play_to_peak")).parameters
    required = [name for name, each in parameters.items() if each.default is each.empty]
    assert required == ["target", "cron_jobs"]


def test_the_table_and_the_patch_of_check_have_their_former_functions(capsys):
    answers = Answers(tuple(Answer("Service default/web", each) for each in Question))
    manifests = read_manifests_text(
        [("app.yaml", as_text([workload(), service("web", {"app": "web"})]))]
    )
    table = former("checks.answer_table:AnswerTable").of(answers, (), manifests)
    assert table.cells()[1] == ["web", *["survives"] * 6]
    _, row = former("checks.answer_table:format_table")(table, 120, False)
    assert row.split() == table.cells()[1]
    checked = CheckOptions(()).empty_result()
    assert not former("checks.patch:plan_patch")(checked.causes, True).changes
    former("cli.check_patch:print_patch")(checked, None, 120, True)
    former("cli.check_report:print_report")(checked, {}, lambda: print("the patch"))
    *_, patch, summary = capsys.readouterr().out.splitlines()
    assert (patch, summary) == ("the patch", former("cli.check_report:format_summary")(checked))


@pytest.mark.parametrize(
    "old, new, name",
    [
        ("model.scheduler.filters", "model.machines.host_ports", "WILDCARD_HOST_IPS"),
        ("report.explanation.failures", "report.explanation.explanation", "MAX_LINES"),
    ],
)
def test_a_moved_constant_is_still_in_its_former_module(old, new, name):
    assert former(f"{old}:{name}") is former(f"{new}:{name}")


def test_rule_calls_needs_neither_lost_requests_nor_annotations():
    @former("stateful.support.rule_calls:rule_calls")("helm", lambda *_: False)
    class Helm:
        _execution = mock.Mock(rule_run=None)

        def install(self, chart):
            return chart

    assert Helm().install("web") == "web"
