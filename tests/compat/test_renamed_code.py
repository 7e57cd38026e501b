"""A class, field, action or program can be renamed without changing a digest or a file."""

import ast
import json
import re
import shutil
import subprocess
import sys
from collections import Counter

import pytest

from tests.conventions.sources import TEXTS
from tests.support.paths import ROOT
from wavetank import frozen
from wavetank.core.traces.codec import to_json_data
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
    everywhere = re.compile(rf"\b({'|'.join(RENAMES)})\b")
    for path in tmp_path.rglob("*.py"):
        text = path.read_text()
        renamed = everywhere.sub(lambda found: RENAMES[found[1]], text)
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
    class KubeConfig:
        max_user_operations: int

    @frozen
    class EtcdState:
        pass

    assert to_json_data(KubeConfig(1)) == {"max_user_operations": 1}
    assert stored_name(EtcdState) == "EtcdState"
