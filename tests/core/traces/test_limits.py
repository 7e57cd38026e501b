"""Traces: limits, control characters, and damaged files."""

import json
from random import Random

import pytest
from attrs import evolve

from tests.support.paths import ROOT
from wavetank.core.errors import BadInput
from wavetank.core.traces.trace_file import MAX_ACTIONS, dump_trace, load_trace
from wavetank.plugin.trace_files import is_trace_file

TRACES = ROOT / "traces"


def saved_trace_text(pattern):
    return min(TRACES.glob(pattern)).read_text()


def test_evidence_with_control_characters_is_saved_readably():
    trace = evolve(load_trace(saved_trace_text("raft-R1-*"), "a"), evidence=("a\x1bc\ud800",))
    assert load_trace(dump_trace(trace), "a").evidence == ("a\\x1bc\\ud800",)


def test_a_trace_beyond_the_limit_is_neither_read_nor_written():
    with pytest.raises(BadInput, match="more than the limit of 500,000"):
        load_trace('{"do":' * (MAX_ACTIONS + 1), "a")
    trace = load_trace(saved_trace_text("raft-R1-*"), "a")
    with pytest.raises(BadInput, match="more than the limit of 500,000"):
        dump_trace(evolve(trace, actions=trace.actions[:1] * (MAX_ACTIONS + 1)))


def test_a_string_for_the_size_of_a_database_is_refused():
    data = json.loads(saved_trace_text("kube-I6-*"))
    database = next(each for each in data["config"]["objects"] if each["kind"] == "Database")
    database["spec"]["gigabytes"] = "50%"
    with pytest.raises(BadInput, match="gigabytes: expected a whole number"):
        load_trace(json.dumps(data), "a")


@pytest.mark.parametrize("content", ["", '[{"name": "paint", "ph": "X"},'])
def test_the_plugin_leaves_foreign_files_alone(content, tmp_path):
    (tmp_path / "chrome.json").write_text(content)
    assert not is_trace_file(tmp_path / "chrome.json")


def json_locations(value):
    for key in value if isinstance(value, dict) else range(len(value)):
        yield value, key
        if isinstance(value[key], dict | list):
            yield from json_locations(value[key])


@pytest.mark.slow
@pytest.mark.parametrize("pattern", ["raft-R1-*", "kube-I6-*"])
def test_a_damaged_trace_is_refused_or_can_be_saved_again(pattern):
    random, text, refused = Random(0), saved_trace_text(pattern), 0
    for _ in range(150):
        data = json.loads(text)
        parent, key = random.choice(list(json_locations(data)))
        parent[key] = random.choice([None, True, -1, 2, 10**30, 1.5, "", "\x1b", [], {}, [[]]])
        try:
            trace = load_trace(json.dumps(data), "a")
        except BadInput:
            refused += 1
        else:
            assert load_trace(dump_trace(trace), "a").actions == trace.actions
    assert 0 < refused < 150
