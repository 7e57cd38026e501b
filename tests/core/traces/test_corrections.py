"""What a replay says of an earlier release's trace, after a correction of the model."""

import json

import pytest
from attrs import evolve

from tests.compat.fixtures import EIGHTH, SEVENTH
from tests.support.apart import run_pytest_in_fork
from tests.support.paths import ROOT
from wavetank.core.defects.source_edit import SourceEdit, apply_edits
from wavetank.core.extensions import Extension
from wavetank.core.traces.replay import rebase_trace, replay
from wavetank.core.traces.secrets import redact_trace
from wavetank.core.traces.trace_file import read_trace, save_trace
from wavetank.model.cluster.process_actions import Restart
from wavetank.version import __version__

pytestmark = pytest.mark.slow

IMPOSSIBLE = Restart("scheduler")


@pytest.fixture(scope="module")
def trace():
    """A trace of 0.6.0, whose first step is impossible."""
    saved = read_trace(next(ROOT.glob("traces/kube-B7-*")))
    actions = (IMPOSSIBLE, *saved.actions)
    return evolve(saved, actions=actions, digests=(), made_by={"wavetank": "0.6.0"})


def test_an_impossible_step_is_skipped_and_named(trace, wavetank, tmp_path):
    done = wavetank("replay", str(save_trace(trace, tmp_path)), "--verbose")
    assert done.returncode == 1
    assert "1. skipped, no longer possible: " in done.stdout
    assert "skipped 1 step as no longer possible, first step 1" in done.stdout
    assert f"still violated (step {len(trace.actions)})" in done.stdout


@pytest.mark.parametrize("format", ["html", "itf", "mermaid"])
def test_a_view_goes_on_after_a_skipped_step(format, trace, wavetank, tmp_path):
    done = wavetank("show", str(save_trace(trace, tmp_path)), "--format", format, "-o", "view")
    assert done.returncode == 0, done.stderr
    assert f"{trace.invariant} is violated" in done.stdout


def test_missing_work_is_added_and_a_rebase_saves_it(trace):
    short = evolve(trace, actions=trace.actions[:-1])
    result = replay(short)
    assert (result.outcome, result.is_extended) == ("same", True)
    rebased = replay(rebase_trace(short))
    assert (rebased.outcome, rebased.is_extended, rebased.skipped) == ("same", False, ())


def test_only_an_earlier_release_has_a_corrected_violation(trace):
    corrected = evolve(trace, defect=None, read_inputs=None)
    result = replay(corrected)
    assert result.outcome == "corrected"
    assert "wavetank 0.6.0 replays it exactly" in result.why
    assert replay(evolve(corrected, made_by={"wavetank": __version__})).outcome == "not_enabled"


def test_a_changed_invariant_is_not_taken_for_a_correction(trace):
    made_by = trace.made_by | {"extensions": __file__, "extension_contents": "0" * 16}
    assert replay(evolve(trace, defect=None, made_by=made_by, read_inputs=None)).outcome == "holds"


def test_pytest_skips_a_corrected_trace_with_a_warning(trace, tmp_path):
    save_trace(evolve(trace, defect=None), tmp_path / "traces")
    result = run_pytest_in_fork(tmp_path, "traces")
    result.assert_outcomes(skipped=1)
    result.stdout.fnmatch_lines(["*TraceDrift*a correction of the model*0.6.0*"])


def test_an_upgrade_that_now_spares_the_hosts_is_not_credited_to_the_user(wavetank, tmp_path):
    (path,) = SEVENTH.unpack(tmp_path, "upgrade_trace").glob("*.json")
    done = wavetank("replay", path.name, "--with", "test_c.py")
    assert done.returncode == 3
    assert "a correction of the model, and no change of yours" in done.stdout
    assert wavetank("show", path.name).returncode == 0  # without the machine


FEWER_REPLICAS = SourceEdit(
    "wavetank.model.cluster.users",
    "_scale_operation",
    "(action.deployment, action.replicas)",
    "(action.deployment, 4)",
)
"""Stands for a correction, after which the saved call no longer exceeds four replicas."""


@pytest.fixture
def replay_resize(wavetank, tmp_path):
    (path,) = EIGHTH.unpack(tmp_path, "machine_traces").glob("kube-small-*")
    arguments = ("replay", path.name, "--format=json", "--with", "saved_machines.py")
    return lambda: json.loads(wavetank(*arguments).stdout)


def test_an_unchanged_machine_that_passes_has_been_corrected(replay_resize):
    with apply_edits([FEWER_REPLICAS]):
        result = replay_resize()
    assert result["outcome"] == "corrected"
    assert "wavetank 0.7.0 replays it exactly" in result["why"]


@pytest.mark.parametrize(
    "file, old, new", [("saved_machines.py", "<= 4", "<= 9"), ("web.yaml", "web:v1", "web:v0")]
)
def test_a_machine_that_the_user_has_changed_holds_despite_drift(
    file, old, new, replay_resize, tmp_path
):
    (tmp_path / file).write_text((tmp_path / file).read_text().replace(old, new))
    with apply_edits([FEWER_REPLICAS]):
        result = replay_resize()
    assert result["outcome"] == "holds"
    assert result["drifted"] is not None


def test_a_change_in_an_imported_module_is_not_taken_for_a_correction(trace, wavetank, tmp_path):
    (tmp_path / "limits.py").write_text("MOST = 4\n")
    (tmp_path / "mine.py").write_text("import limits\n")
    content = Extension.of(str(tmp_path / "mine.py")).content
    made_by = trace.made_by | {"extensions": "mine.py", "extension_contents": content}
    path = save_trace(evolve(trace, defect=None, made_by=made_by), tmp_path)
    assert wavetank("replay", str(path), "--with", "mine.py").returncode == 0


def test_a_migration_does_not_count_as_an_edit():
    paths = sorted(ROOT.glob("tests/compat/releases/07ac9cd9/*traces/kube-A9-*"))
    assert paths
    for migrated in map(read_trace, paths):
        assert migrated.read_inputs == (migrated.defect, migrated.config, migrated.actions)


def test_a_redacted_trace_does_not_keep_what_its_file_had(trace):
    assert trace.read_inputs is not None
    assert redact_trace(trace).read_inputs is None
