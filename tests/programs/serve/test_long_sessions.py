"""A long session keeps little in memory, and its traces stay complete."""

import pytest

from tests.programs.serve.api_client import Client
from tests.programs.serve.test_webhooks import MAPS, config_map_body, replayed_state
from tests.programs.serve.webhook_server import send_request
from wavetank import always
from wavetank.core.traces.replay import replay
from wavetank.programs.serve import action_log, on_demand, serving, session


@pytest.mark.slow
def test_early_actions_leave_memory_but_stay_in_traces(monkeypatch, tmp_path):
    @always("kube")
    def no_config_map_is_called_last(cluster):
        assert cluster.object("ConfigMap", "default/last") is None

    monkeypatch.setattr(session, "BATCH_SIZE", 4)
    monkeypatch.setattr(session, "MAX_HISTORY_EVENTS", 5)
    monkeypatch.setattr("wavetank.model.cluster.servers.COMPACTION_THRESHOLD", 5)
    with serving(controllers="none", time="manual") as cluster:
        for name in (*"abcdefghij", "last"):
            assert send_request(cluster, "POST", MAPS, config_map_body(name))[0] == 201
        assert len(cluster.requests) == 11 and cluster.steps >= 11
        live = cluster._door.session
        assert len(live.run.actions) < 4 and len(live.plane.store.history) <= 5
        replayed_state(cluster, tmp_path / "session.json")
        (violation,) = cluster.broken
    assert sum(getattr(each, "method", "") == "POST" for each in violation.trace.actions) == 11
    assert replay(violation.trace).outcome == "same"


def test_actions_stay_in_memory_if_there_is_no_disk(monkeypatch):
    def no_room(**_):
        raise OSError

    monkeypatch.setattr(action_log.tempfile, "TemporaryFile", no_room)
    log = action_log.ActionLog()
    assert not log.add(["action"]) and not list(log)


def test_old_events_expire_except_the_latest(monkeypatch):
    monkeypatch.setattr(on_demand, "MAX_EVENTS", 2)
    monkeypatch.setattr(on_demand, "EVENT_TTL_S", 5)
    client = Client()
    for name in "abc":
        client.create("events", name, involvedObject={"kind": "Pod", "namespace": "default"})
    assert client.names("events") == ["a", "b", "c"]
    client.session.pass_time(5)
    assert client.names("events") == ["b", "c"]
