"""Traces of earlier releases open without an edit. ``test_drift.py`` replays them."""

import json

import pytest
from attrs import evolve

from tests.compat.fixtures import (
    FIRST,
    RELEASES,
    SECOND,
    distinct_files,
    frozen,
    stored_trace,
)
from tests.support.shipped_traces import shipped_traces
from wavetank.core.errors import BadInput
from wavetank.core.traces.replay import rebase_trace, replay
from wavetank.core.traces.trace import TRACE_VERSION
from wavetank.core.traces.trace_file import dump_trace, load_trace, read_trace, trace_name
from wavetank.model.api.pod import Container, ResourceRequirements
from wavetank.model.cluster.process_actions import Reconcile
from wavetank.model.cluster.users import DeletePod
from wavetank.model.frozen_map import FrozenMap

SHIPPED = distinct_files(RELEASES, "traces/*.json")


def only(release, pattern):
    return release.file(f"traces/{pattern}")


@pytest.mark.slow
def test_every_shipped_trace_opens():
    counts = [len(release.glob("traces/*.json")) for release in RELEASES]
    assert counts == [35, 161, 163, 189, 189, 189, 190, 190, 190, 190, 190, 190, 190, 190, 190]
    of_first = set(FIRST.index.values())
    of_second = set(SECOND.index.values())
    named_alike = 0
    for path in SHIPPED:
        trace = stored_trace(path)
        if path not in of_first:
            assert len(trace.digests) == len(trace.actions) + 1, path
            stem = path.stem.replace(json.loads(path.read_bytes())["invariant"], trace.invariant)
            named_alike += path in of_second and trace_name(trace) == stem
        else:  # recognized as one whose digests say nothing about the present model
            assert not trace.digests, path
    assert named_alike == 154  # as in c07ea808, which had kept seven names from earlier commits


@pytest.mark.slow
@pytest.mark.parametrize("pattern", ["raft-R3-leader*", "etcd-E5-*", "kube-B7-*", "kube-G3-*"])
def test_drift_in_a_trace_of_the_second_release_is_detected(pattern):
    fields = json.loads(only(SECOND, pattern).read_text())
    saved = fields["digests"]
    known = replay(read_trace(only(SECOND, pattern))).drifted
    for first in (0, len(saved) - 2 if known is None else known):
        fields["digests"] = saved[:first] + ["0" * 16] * (len(saved) - first)
        assert replay(load_trace(json.dumps(fields), "x.json")).drifted == first


@pytest.mark.slow
def test_saving_an_old_trace_again_keeps_it_valid_and_rebasing_gives_the_present_format():
    for path in distinct_files(RELEASES, "traces/kube-G3-*"):
        old = read_trace(path)
        assert load_trace(dump_trace(old), "x.json") == old
    new = rebase_trace(read_trace(only(SECOND, "raft-R3-match*")))
    assert json.loads(dump_trace(new))["version"] == TRACE_VERSION


def test_the_present_traces_are_format_2_or_later():
    assert min(json.loads(path.read_text())["version"] for path in shipped_traces()) == 2


def old_trace(**fields):
    base = json.loads(only(FIRST, "kube-B1-*").read_text())
    base |= {"defect": None, "invariant": "node_is_not_overcommitted"}
    return load_trace(json.dumps(base | fields), "x.json")


@pytest.mark.slow
@pytest.mark.parametrize("run", frozen(FIRST, "random_runs"), ids=lambda run: run["layer"])
def test_positions_select_what_they_selected_in_the_first_release(run):
    trace = old_trace(**{name: value for name, value in run.items() if name != "selected"})
    # The hash in the name of the ReplicaSet differs between the releases.
    then = [name.replace("web-0", "web-1") for name in run["selected"] if name is not None]
    named = [a for a in trace.actions if isinstance(a, Reconcile) or hasattr(a, "pod")]
    now = [a.key if isinstance(a, Reconcile) else a.pod for a in named]
    assert [name or old for name, old in zip(now, then, strict=True)] == then
    positions = [a for a in run["actions"] if a["do"] == "reconcile" and a["position"]]
    assert sum(isinstance(a, Reconcile) and a.key != "" for a in named) == len(positions)
    outcome = replay(trace)
    assert (outcome.outcome, outcome.drifted) == ("holds", None), outcome.why


@pytest.mark.slow
def test_a_position_that_selects_nothing_is_reported_at_its_step():
    trace = old_trace(actions=[{"do": "delete_pod", "position": 4, "force": False}], digests=[])
    assert trace.actions == (DeletePod("<position 4>"),)
    assert (replay(trace).outcome, replay(trace).step) == ("not_enabled", 1)


@pytest.mark.parametrize(
    "fields, message",
    [
        ({"actions": [{"do": "delete_pod", "position": -1}]}, r"\$.actions\[0\].position: exp"),
        ({"config": {"nodes": [{"metadata": {"nme": "n"}}]}}, r"nodes\[0\].metadata.nme: unknown"),
        ({"config": {"objects": [{"kind": "Pods"}]}}, r"objects\[0\].kind: expected a kind"),
        ({"config": {"objects": [{"kind": "Pod"}]}}, r"objects\[0\].metadata: the field is miss"),
    ],
)
def test_a_damaged_old_trace_gets_one_clear_error(fields, message):
    with pytest.raises(BadInput, match=message):
        old_trace(digests=[], **fields)


def test_old_objects_keep_their_values():
    config = read_trace(only(FIRST, "kube-A9-*")).config
    assert config.nodes[0].status.allocatable["cpu"] == 2000
    assert config.nodes[0].status.ready == "True"
    (container,) = config.objects[0].spec.containers
    requests = ResourceRequirements(FrozenMap({"cpu": 500}))
    assert evolve(container, rest=FrozenMap()) == Container("db", "db:1", requests)
