"""A quota is never exceeded, however the requests that are charged to it cross each other."""

from __future__ import annotations

import pytest
from hypothesis import given
from hypothesis import strategies as st

from wavetank.model.api.config import ConfigMap
from wavetank.model.api.json_mapping import freeze
from wavetank.model.api.meta import ObjectMeta, UntypedStruct
from wavetank.model.api.quota import ResourceQuota
from wavetank.model.apiserver.atomic_runner import (
    HandlerProgress,
    handle_atomically,
    run_local_effects,
)
from wavetank.model.apiserver.requests import Create, UpdateStatus
from wavetank.model.apiserver.server import start_handler
from wavetank.model.apiserver.transaction import IdGenerator
from wavetank.model.apiserver.watch_cache import WatchCache, init_watch_cache
from wavetank.model.etcd.mvcc import Store
from wavetank.model.program import FinishedProgram, resume_program

HARD = 2


class RacingApiServers:
    """API servers that work on creations of ConfigMaps, one ask of etcd at a time."""

    def __init__(self, count: int) -> None:
        quota = ResourceQuota(ObjectMeta("team"))
        store, self.mint, _ = handle_atomically(Store(), IdGenerator(), Create(quota), 0)
        said = {"hard": {"configmaps": str(HARD)}, "used": {"configmaps": "0"}}
        counted = ResourceQuota(quota.metadata, status=UntypedStruct(freeze(said)))
        self.store, self.mint, _ = handle_atomically(store, self.mint, UpdateStatus(counted), 0)
        self.cache: WatchCache = init_watch_cache(self.store.revision, self.store.keys.values())
        requests = [Create(ConfigMap(ObjectMeta(f"c{number}"))) for number in range(count)]
        self.running = [start_handler(request, 0, self.cache) for request in requests]

    def go_on(self, number: int) -> None:
        """One of them asks etcd once."""
        handled = run_local_effects(HandlerProgress(self.running[number], self.mint), self.cache)
        if not isinstance(handled.running, FinishedProgram):
            self.store, answer = self.store.do(handled.running.asked)
            handled = HandlerProgress(resume_program(handled.running, answer), handled.mint)
            handled = run_local_effects(handled, self.cache)
        self.running[number], self.mint = handled.running, handled.mint

    @property
    def codes(self) -> list[int]:
        return [
            each.result.code if isinstance(each, FinishedProgram) else 0 for each in self.running
        ]

    @property
    def used(self) -> int:
        quota = self.store.get("/registry/resourcequotas/default/team")
        assert quota is not None
        return int(quota.value.status.rest["used"]["configmaps"])


@pytest.mark.slow
@given(st.lists(st.integers(0, 3), max_size=40))
def test_every_created_object_was_charged_to_quota_first(order: list[int]) -> None:
    servers = RacingApiServers(4)
    for number in (*order, *(n for n in range(4) for _ in range(12))):
        servers.go_on(number)
        made = len(servers.store.range("/registry/configmaps/"))
        assert made <= servers.used <= HARD
    assert set(servers.codes) <= {201, 403, 409}
    assert servers.codes.count(201) == HARD


def test_quota_update_fails_with_conflict_after_four_lost_races() -> None:
    servers = RacingApiServers(1)
    for number in range(4):
        servers.go_on(0)
        quota = servers.store.get("/registry/resourcequotas/default/team")
        assert quota is not None
        said = freeze({"hard": {"configmaps": "2"}, "used": {"configmaps": "0"}, "n": number})
        touched = UpdateStatus(ResourceQuota(quota.value.metadata, status=UntypedStruct(said)))
        servers.store, servers.mint, _ = handle_atomically(servers.store, servers.mint, touched, 0)
        servers.go_on(0)
    (running,) = servers.running
    assert isinstance(running, FinishedProgram)
    assert running.result.code == 409
    assert 'resourcequotas "team": the object has been modified' in running.result.message
