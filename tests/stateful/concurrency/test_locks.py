"""The locks of ``threading`` exclude the other clients, wherever they were created."""

import threading

import pytest

from tests.stateful.concurrency.machines import failure_of, summary_of

pytestmark = pytest.mark.slow


@pytest.mark.costly
@pytest.mark.parametrize("lock", [threading.Lock(), threading.RLock(), threading.Condition()])
def test_a_lock_from_the_import_excludes_other_clients(lock):
    def go(self):
        def increment():
            with lock:
                self.increment()

        self.concurrently(increment, increment, pause=0)
        assert self.value("n") == "2"

    assert "complete" in summary_of(go)


@pytest.mark.costly
def test_a_client_may_take_its_reentrant_lock_again():
    def go(self):
        lock = threading.RLock()

        def increment():
            with lock:
                with lock:
                    self.increment()
                self.increment()

        self.concurrently(increment, increment, pause=0)
        assert self.value("n") == "4"

    assert "complete" in summary_of(go)


@pytest.mark.costly
def test_a_deadlock_fails_with_its_lines():
    first = threading.Lock()
    second = threading.RLock()

    def go(self):
        def increment(outer, inner):
            with outer:
                self.increment()
                with inner:
                    pass

        self.concurrently(
            lambda: increment(first, second), lambda: increment(second, first), pause=0
        )

    assert "client 2 blocks forever at test_locks.py:" in " ".join(failure_of(go).evidence)
    assert not first.locked()
