"""A class, field, action or program can be renamed without changing a digest or a file."""

import ast
import json
import re
import shutil
import subprocess
import sys
from collections import Counter

import attrs
import pytest

from tests.conventions.sources import TEXTS
from tests.support.paths import ROOT
from wavetank import frozen
from wavetank.core.defects.source_edit import SourceEdit, apply_edits
from wavetank.core.support.deprecation import aliases
from wavetank.model.digest import digest
from wavetank.model.stored_names import STORED_FIELDS, STORED_NAMES, stored_name

REPLAY = """
import json, sys
from pathlib import Path
from wavetank import read_trace, replay
from wavetank.core.traces.trace_file import dump_trace

traces = [read_trace(Path(name)) for name in sys.argv[1:]]
print(json.dumps([[replay(t).outcome, replay(t).drifted, dump_trace(t)] for t in traces]))
"""

RENAMES = {
    "RaftGroup": "Quorum2",  # a state
    "TimeOut": "ElectionTimeout2",  # an action
    "run_binding_cycle": "bind2",  # a program
    "warm_up": "initial_rounds2",  # a field
}


@pytest.mark.slow
def test_traces_replay_and_are_saved_alike_only_with_the_rows_of_a_rename(tmp_path):
    for name in ("wavetank", "model", "invariants"):  # with the compiled files, which saves time
        shutil.copytree(ROOT / name, tmp_path / name, symlinks=True)
    traces = [next(ROOT.glob(f"traces/{each}*")) for each in ("raft-R3-leader", "kube-G3-")]

    def replayed():
        command = [sys.executable, "-c", REPLAY, *traces]
        done = subprocess.run(command, cwd=tmp_path, capture_output=True, text=True)
        return done.stderr or json.loads(done.stdout)

    before = replayed()
    assert [each[:2] for each in before] == [["same", None]] * 2
    table = tmp_path / "model" / "stored_names.py"
    everywhere = re.compile(r"\b(RaftGroup|TimeOut|run_binding_cycle)\b")
    for path in tmp_path.rglob("*.py"):
        text = path.read_text()
        renamed = everywhere.sub(lambda found: RENAMES[found[1]], text)
        if path.match("model/cluster/config.py"):  # other files still use the former name
            renamed = re.sub(r"\bwarm_up\b", RENAMES["warm_up"], renamed)
        if renamed != text:
            path.write_text(renamed)
    assert replayed() != before
    rows = '"Quorum2": "RaftGroup", "ElectionTimeout2": "TimeOut",'
    text = table.read_text().replace("[str, str] = {\n", f"[str, str] = {{\n{rows}\n")
    table.write_text(
        text.replace('"KubeConfig": {', '"KubeConfig": {"initial_rounds2": "warm_up",')
    )
    assert replayed() == before


@pytest.mark.slow
def test_each_stored_name_belongs_to_only_one_class_or_program():
    # A defect's replacement of a program has that program's name, and shares its row.
    texts = (text for file, text in TEXTS.items() if "/defects/" not in file)
    names = {*STORED_NAMES, *STORED_FIELDS}
    definition = re.compile(r"^(?:class|def) (\w+)", re.MULTILINE)
    relevant = (text for text in texts if names.intersection(definition.findall(text)))
    nodes = (node for text in relevant for node in ast.parse(text).body)
    defined = Counter(
        node.name
        for node in nodes
        if isinstance(node, ast.ClassDef)
        or (isinstance(node, ast.FunctionDef) and node.name in STORED_NAMES and has_yield(node))
    )
    defined["reconcile_with_full_status"] -= 1  # two controllers share its name and its row
    assert [name for name in (*STORED_NAMES, *STORED_FIELDS) if defined[name] > 1] == []


def has_yield(function):
    return any(isinstance(node, ast.Yield | ast.YieldFrom) for node in ast.walk(function))


def test_the_rows_do_not_apply_to_a_users_class_of_the_same_name():
    @frozen
    class Transition:
        state: int

    @frozen
    class EtcdState:
        pass

    assert attrs.asdict(Transition(1)) == {"state": 1}
    assert stored_name(EtcdState) == "EtcdState"


def test_a_source_edit_may_quote_former_names():
    from wavetank.model.controllers import replica_set

    assert aliases()[f"{replica_set.__name__}:_sync"].endswith(":_sync_replica_set")
    original = replica_set.reconcile.__code__
    edit = SourceEdit(
        replica_set.__name__,
        "reconcile",
        "return (yield from _sync(",
        "return try_again, _sync\n    return (yield from _sync(",
    )
    with pytest.warns(DeprecationWarning, match="uses former names"), apply_edits([edit]):
        assert replica_set.reconcile.__code__ is not original
        assert "_sync" not in replica_set.reconcile.__code__.co_names


def test_former_attributes_and_keywords_work_by_a_former_path():
    from wavetank import RAFT
    from wavetank.invariants.checker import Checker
    from wavetank.runs.run import Run

    run = Run(layer=RAFT, config=RAFT.config(), checker=Checker.of(layer=RAFT, invariants=()))
    assert (run.layer, run.calm) == (RAFT, None)
    assert digest(run.world) == digest(run.state)


def test_a_moved_submodule_is_imported_from_its_former_package():
    from wavetank.drivers import step_cache
    from wavetank.hunts import harm

    assert step_cache.StepCache.__module__ == "wavetank.core.runs.step_cache"
    assert harm.__doc__ == sys.modules["wavetank.search.hunts.impact_search"].__doc__
