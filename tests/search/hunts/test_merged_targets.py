"""A parallel hunt reports the coverage targets that none of its tasks reached."""

from wavetank.search.hunts.hunt import HuntResult
from wavetank.search.hunts.parallel import ParallelHunt, _ResultMerger
from wavetank.search.hunts.request import HuntRequest


def test_a_target_that_is_impossible_in_one_task_is_not_thereby_reached():
    request = HuntRequest.of(model="raft")
    merger = _ResultMerger(ParallelHunt(request, {}), lambda progress: None)
    common = ("raft", 0, request.budget, None, 1, 1, 0.0, ())
    merger.parts = [
        HuntResult(*common, unreached=("a", "b")),
        HuntResult(*common, unreached=("c",), reached=("b",)),
    ]
    assert merger.result().unreached == ("a", "c")
