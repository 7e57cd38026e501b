"""Freezing hides the older objects from one kind of collection, and only during a test."""

import gc
import sys
import time
import weakref
from unittest.mock import patch

import pytest

from tests.support.apart import run_in_fork
from wavetank.core import older_heap
from wavetank.core.interception.built_ins import original_function
from wavetank.core.older_heap import OlderHeap
from wavetank.stateful.calls.concurrency.finalizers import finalize_older_objects
from wavetank.stateful.guard import loaded_configurations

pytestmark = pytest.mark.slow


class Cycle:
    def __init__(self):
        self.cycle = self


def garbage():
    return weakref.ref(Cycle())


@pytest.fixture
def check(tmp_path):
    """Run a function with an unfrozen heap, in a fork, since this suite has frozen its own."""

    def run(function):
        def call():
            gc.disable()
            gc.unfreeze()
            heap = older_heap.OLDER_HEAP
            vars(heap).update(vars(OlderHeap()))
            function(heap)
            return 0

        done = run_in_fork(call, tmp_path)
        assert done.returncode == 0, done.stderr

    return run


def test_a_full_collection_of_other_code_frees_the_older_objects(check):
    def go(heap):
        held = [Cycle()]
        with heap.frozen():
            older = weakref.ref(held.pop())
            newer = garbage()
            heap.collect_newer()
            assert older() and not newer()
            gc.collect()
            assert not older()

    check(go)


def test_young_garbage_is_finalized_rather_than_frozen(check):
    def go(heap):
        young = garbage()
        with heap.frozen():
            assert not young()

    check(go)


def test_the_error_of_a_delayed_finalizer_reaches_no_later_test(check):
    class Faulty(Cycle):
        def __del__(self):
            calls.append("finalized")
            raise ValueError

    def go(heap):
        held = [Faulty()]
        with heap.frozen():
            held.clear()
            heap.collect_newer()
        sys.unraisablehook = calls.append
        finalize_older_objects()
        assert calls == ["finalized"]

    calls = []
    check(go)


def test_what_the_program_freezes_stays_frozen_and_nothing_else(check):
    def go(heap):
        with heap.frozen():
            pass
        assert gc.get_freeze_count() == 0
        with heap.frozen():
            frozen = garbage()
            gc.freeze()
        later = garbage()
        with heap.frozen():
            heap.collect_newer()
        heap.collect()
        assert frozen() and not later()

    check(go)


def test_a_function_behind_a_mock_is_found_among_the_older_objects(check):
    def go(heap):
        real = time.get_clock_info
        with heap.frozen(), patch("time.get_clock_info"):
            assert original_function(time, "get_clock_info") is real

    check(go)


@pytest.mark.parametrize("user_freezes", [False, True])
def test_the_guard_finds_a_client_among_the_older_objects(check, monkeypatch, user_freezes):
    class Configuration:
        host = "https://127.0.0.1:1"
        api_key = "token"

    def go(heap):
        if user_freezes:
            gc.freeze()
        with heap.frozen():
            loaded_configurations.note_configured_clients()
        assert noted == [configuration.host]
        assert (gc.get_freeze_count() > 0) == user_freezes

    configuration = Configuration()
    noted = []
    monkeypatch.setattr(loaded_configurations, "_loaded", lambda: {Configuration: None})
    monkeypatch.setattr(loaded_configurations, "note_server", lambda url, _: noted.append(url))
    check(go)


def test_a_full_collection_is_due_when_the_heap_has_grown(monkeypatch):
    monkeypatch.setattr("sys.getallocatedblocks", iter((100, 200, 201)).__next__)
    heap = OlderHeap()
    assert [heap.has_grown(), heap.has_grown()] == [False, True]
