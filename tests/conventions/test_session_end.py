"""Little work is left after a session, when xdist's workers have a time limit."""

import gc

import pytest

from tests.conftest import pytest_sessionfinish
from tests.support.apart import run_in_fork


@pytest.mark.slow
def test_garbage_is_finalized_and_later_collections_skip_the_caches(tmp_path):
    class Cycle:
        def __init__(self):
            self.itself = self

        def __del__(self):
            print("finalized")

    def end_session():
        cache = [[]]
        Cycle()
        pytest_sessionfinish()
        return sum(each is cache for each in gc.get_objects())

    done = run_in_fork(end_session, tmp_path)
    assert (done.returncode, done.stdout) == (0, "finalized\n")
