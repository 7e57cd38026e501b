"""Mermaid and ITF exports, read by those formats' own parsers."""

import json
from collections import namedtuple
from functools import cache

import pytest
from attrs import evolve

from tests.report.browser import node_package, skip_for_missing_tool
from tests.support.shipped_traces import shipped_traces
from wavetank.cli import main
from wavetank.core.traces.trace_file import read_trace
from wavetank.report.itf import render_itf
from wavetank.report.mermaid import MAX_LINES, render_mermaid

pytestmark = pytest.mark.slow

SPREAD = ("raft-R31-", "etcd-E17-", "full-R3-", "kube-K1-", "kube-C7-", "network-N1-")
PARSE = "async (text) => (await mermaid.parse(text)).diagramType"
COUNT_DRAWN = """async (text) => {
    document.body.innerHTML = (await mermaid.render("diagram", text)).svg;
    return ["rect.note", ".messageText"].map((each) => document.querySelectorAll(each).length);
}"""


def shipped_trace(prefix):
    return read_trace(shipped_traces(prefix)[0])


@pytest.fixture(scope="module")
def parse_mermaid(shared_tab):
    shared_tab.add_script_tag(path=node_package("mermaid") / "dist" / "mermaid.min.js")
    shared_tab.evaluate("mermaid.initialize({startOnLoad: false})")
    return lambda text, script=PARSE: shared_tab.evaluate(script, text)


@pytest.fixture(scope="module")
def parse_itf():
    try:
        from itf_py import trace_from_json
    except ImportError:
        skip_for_missing_tool("itf-py is not installed: pip install itf-py")
    # The parser creates a class for each record, which takes most of its time.
    record_class = cache(namedtuple)
    with pytest.MonkeyPatch.context() as patch:
        patch.setattr("itf_py.itf.namedtuple", lambda name, keys: record_class(name, tuple(keys)))
        yield lambda text: trace_from_json(json.loads(text))


@pytest.mark.costly
@pytest.mark.parametrize("prefix", SPREAD)
def test_mermaid_parses_the_diagram(parse_mermaid, prefix):
    text = render_mermaid(shipped_trace(prefix))
    assert parse_mermaid(text) == "sequence"
    assert 0 < text.count("->>") <= MAX_LINES
    assert shipped_trace(prefix).invariant in text.splitlines()[-1]


def test_an_allocation_follows_its_request_on_the_lane_of_the_api_server():
    text = render_mermaid(shipped_trace("kube-J3-"))
    assert "p0->>p2: create Service web\n    Note over p2: RangeAllocation serviceips" in text


def test_users_text_cannot_add_mermaid_statements(parse_mermaid):
    trace = evolve(
        shipped_trace("kube-B1-"), actions=(), evidence=("a; end\np0->>p0: x %% #1 <b>",)
    )
    assert parse_mermaid(render_mermaid(trace), COUNT_DRAWN) == [1, 0]
    with pytest.raises(Exception, match=r"(?i)parse error|expect"):
        parse_mermaid("sequenceDiagram\n    Note over p0: a; end")


@pytest.mark.costly
@pytest.mark.parametrize("prefix", SPREAD)
def test_itf_py_parses_the_trace(parse_itf, prefix):
    trace = shipped_trace(prefix)
    parsed = parse_itf(render_itf(trace))
    assert [state.meta["index"] for state in parsed.states] == list(range(len(parsed.states)))
    assert all(list(state.values) == parsed.vars for state in parsed.states)
    described = [state.values["action"].description for state in parsed.states[1:]]
    assert described[: len(trace.actions)] == [action.sentence() for action in trace.actions]
    assert (parsed.loop is not None) == (trace.verdict == "livelock")


def test_itf_holds_typed_objects_and_no_bare_numbers_or_nulls(parse_itf):
    text = render_itf(shipped_trace("kube-B1-"))
    last = parse_itf(text).states[-1].values
    assert last["objects"]["ReplicaSet default/web-1"]["spec"]["replicas"] == 3
    assert "Pod default/web-1-1" in last["staleCaches"]["replicaset-controller"]

    def leaves(value):
        if isinstance(value, dict):
            value = [item for key, item in value.items() if key != "#meta"]
        return (
            [leaf for item in value for leaf in leaves(item)]
            if isinstance(value, list)
            else [value]
        )

    assert {type(leaf) for leaf in leaves(json.loads(text)["states"])} <= {str, bool}


@pytest.mark.costly
@pytest.mark.parametrize(("format", "start"), [("mermaid", "sequenceDiagram"), ("itf", '{"#meta"')])
def test_an_export_replaces_only_an_earlier_export(format, start, tmp_path, capsys):
    command = ["show", str(shipped_traces("raft-R26-")[0]), "--format", format, "-o"]
    output = tmp_path / "out"
    assert main([*command, str(output)]) == main([*command, str(output)]) == 0
    assert output.read_text().startswith(start)
    capsys.readouterr()
    assert main([*command, "-"]) == 0
    assert capsys.readouterr().out == output.read_text()
    output.write_text("mine")
    assert main([*command, str(output)]) == 2
    assert output.read_text() == "mine"
