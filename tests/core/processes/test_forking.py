"""``forked_map`` returns results in order, and survives the loss of a worker."""

import os

import pytest

from wavetank.core.processes.forking import forked_map

pytestmark = pytest.mark.skipif(not hasattr(os, "fork"), reason="needs fork")


@pytest.mark.slow
def test_results_are_in_order_and_workers_are_gone_afterwards():
    with forked_map(lambda number: (number, os.getpid()), range(7), 3) as results:
        numbers, processes = zip(*results, strict=True)
    assert numbers == tuple(range(7))
    assert len(set(processes)) == 3
    for worker in set(processes) - {os.getpid()}:
        with pytest.raises(ChildProcessError):
            os.waitpid(worker, os.WNOHANG)


def test_work_of_a_dead_worker_is_done_by_the_parent():
    parent = os.getpid()
    with forked_map(lambda n: n if os.getpid() == parent else os._exit(1), range(4), 2) as results:
        assert list(results) == [0, 1, 2, 3]


def test_worker_exception_is_raised_in_the_parent():
    with pytest.raises(ZeroDivisionError), forked_map(lambda n: 1 / n, [1, 0], 2) as results:
        list(results)
