"""A process: a queue of keys, and programs that wait."""

from __future__ import annotations

from typing import Any

import pytest
from attrs import evolve, frozen

from wavetank.model.api.config import ConfigMap
from wavetank.model.api.meta import ObjectMeta
from wavetank.model.apiserver.requests import Create, Get, Response
from wavetank.model.client.controller import Controller, controller
from wavetank.model.client.effects import (
    Look,
    Recall,
    Reconciled,
    Reconciling,
    Remember,
    Spawn,
    Tell,
)
from wavetank.model.client.lifecycle import crashed, due
from wavetank.model.client.observed import Answered, Asked, ReconcileBegan, ReconcileRan
from wavetank.model.client.process import (
    Around,
    Process,
    Stepped,
    hear,
    reconcile,
    why_not_reconcile,
)
from wavetank.model.client.view import View
from wavetank.model.digest import digest
from wavetank.model.interface import Observation
from wavetank.model.machines.commands import Inspect
from wavetank.model.program import NoProgram, ProgramError

NOW = Around(View(now=100))
OK = Response(201)
CONFLICT = Response(409, "Conflict", "somebody was faster")


@frozen
class Rung(Observation):
    """The bell was rung."""


def two_notes(view: View, key: str) -> Reconciling:
    """Create two ConfigMaps, one after the other."""
    for name in ("one", "two"):
        made: Response = yield Create(ConfigMap(ObjectMeta(name)))
        if not made.ok:
            return Reconciled(requeue_after=30, note=made.reason)
    return Reconciled(note="made both")


def counts(view: View, key: str) -> Reconciling:
    """Remember how often it has run; ask; remember again what it heard."""
    count: int = yield Recall()
    yield Remember(count + 1)
    yield Get("ConfigMap", key)
    count = yield Recall()
    yield Remember(count + 10)
    return None


def careless(view: View, key: str) -> Reconciling:
    """Does not look at the answer."""
    yield Get("ConfigMap", key)


def starts_others(view: View, key: str) -> Reconciling:
    """Ask beside the queue, and be done."""
    yield Tell(Rung())
    yield Spawn(careless, (view, key))
    return Reconciled(note="asked")


def looks_again(view: View, key: str) -> Reconciling:
    """What the clock says before and after an answer."""
    yield Get("ConfigMap", key)
    later: View = yield Look()
    return Reconciled(note=f"{view.now} then {later.now}")


def yields_nonsense(view: View, key: str) -> Reconciling:
    """No request."""
    yield "a cup of tea"  # type: ignore[misc]


def talks_to_itself(view: View, key: str) -> Reconciling:
    """Never comes to an end."""
    while True:
        yield Recall()


def asks_its_machine(view: View, key: str) -> Reconciling:
    """Runs on no node."""
    yield Inspect()


def returns_nonsense(view: View, key: str) -> Any:
    """No Reconciled."""
    yield Recall()
    return 7


def runs(function: Any, **more: Any) -> Controller:
    return Controller("tester", (), function, **more)


def work(tester: Controller, *keys: str, memory: Any = None) -> Stepped:
    process = Process("tester", memory, queue=keys or ("a",))
    return reconcile(tester, process, NOW)


def of(stepped: Stepped, kind: type[Any]) -> list[Any]:
    return [each for each in stepped.observed if isinstance(each, kind)]


def test_a_request_waits_to_be_sent_and_the_answer_brings_the_next():
    first = work(runs(two_notes))
    assert first.process.running[0].request == Create(ConfigMap(ObjectMeta("one")))
    assert first.process.unsent() == (0,)
    second = hear(first.process, NOW, 0, OK)
    assert second.process.running[0].request == Create(ConfigMap(ObjectMeta("two")))
    done = hear(second.process, NOW, 0, OK)
    assert not done.process.running
    assert of(done, ReconcileRan)[0].note == "made both"


def test_what_is_seen_of_it():
    first = work(runs(two_notes))
    assert [type(each) for each in first.observed] == [ReconcileBegan, Asked]
    refused = hear(first.process, NOW, 0, CONFLICT)
    assert [type(each) for each in refused.observed] == [Answered, ReconcileRan]


def test_a_program_sees_a_refusal_and_says_when_it_looks_again():
    first = work(runs(two_notes))
    refused = hear(first.process, NOW, 0, CONFLICT)
    assert (refused.process.queue, refused.process.later) == ((), ((130, "a"),))
    assert due(refused.process, 129).queue == ()
    assert due(refused.process, 130).queue == ("a",)


def test_a_program_that_ends_on_a_refusal_has_its_key_tried_again():
    asked = work(runs(careless))
    assert hear(asked.process, NOW, 0, CONFLICT).process.queue == ("a",)
    assert hear(asked.process, NOW, 0, OK).process.queue == ()


def test_what_it_remembers_is_there_at_once_and_kept_through_a_wait():
    asked = work(runs(counts), memory=0)
    assert asked.process.memory == 1
    assert hear(asked.process, NOW, 0, OK).process.memory == 11


def test_a_crash_drops_programs_queue_and_memory():
    tester = runs(counts, start=0)
    asked = work(tester, "a", "b", memory=5)
    assert crashed(tester, asked.process) == Process("tester", 0, up=False)


def test_a_program_can_look_again_later():
    asked = work(runs(looks_again))
    done = hear(asked.process, Around(View(now=160)), 0, OK)
    assert of(done, ReconcileRan)[0].note == "100 then 160"


def test_a_program_that_is_spawned_leaves_the_queue_free():
    tester = runs(starts_others)
    first = work(tester, "a", "b")
    assert of(first, Rung) and of(first, ReconcileRan)
    assert why_not_reconcile(tester, first.process) is None
    second = reconcile(tester, first.process, NOW)
    assert sorted(second.process.running) == [0, 1]
    answered = hear(second.process, NOW, 0, OK)
    assert list(answered.process.running) == [1], "a program keeps its number"


def test_one_worker_works_on_one_key_and_more_on_more():
    one, two = runs(two_notes), runs(two_notes, workers=2)
    busy = work(one, "a", "b").process
    assert why_not_reconcile(one, busy) == "all workers are waiting for API responses"
    assert why_not_reconcile(two, busy) is None
    again = work(two, "a", "a").process
    assert why_not_reconcile(two, again) == "that key is already being reconciled"


def test_as_many_programs_wait_at_once_as_are_begun():
    tester = runs(starts_others)
    process = Process("tester", queue=tuple("abcdefg"))
    while why_not_reconcile(tester, process) is None:
        process = reconcile(tester, process, NOW).process
    assert [each.name for each in process.running.values()] == list("abcdefg")


def test_a_key_is_taken_by_its_name_wherever_it_stands():
    tester = runs(careless)
    process = Process("tester", queue=("a", "b", "c", "d", "e"))
    assert why_not_reconcile(tester, process, "f") == "'f' is not in the work queue"
    taken = reconcile(tester, process, NOW, "d").process
    assert taken.queue == ("a", "b", "c", "e")
    assert [each.key for each in taken.running.values()] == ["d"]


def test_programs_for_one_key_are_told_apart_and_keep_their_names():
    tester = runs(starts_others)
    process = Process("tester", queue=("a",))
    for _ in range(3):
        process = reconcile(tester, evolve(process, queue=("a",)), NOW).process
    assert [each.name for each in process.running.values()] == ["a", "a #2", "a #3"]
    process = hear(process, NOW, 0, OK).process
    assert [each.name for each in process.running.values()] == ["a #2", "a #3"]
    process = reconcile(tester, evolve(process, queue=("a",)), NOW).process
    assert sorted(each.name for each in process.running.values()) == ["a", "a #2", "a #3"]


def test_processes_that_have_done_the_same_are_equal():
    one, other = (work(runs(two_notes)).process for _ in range(2))
    assert one == other and hash(one) == hash(other) and digest(one) == digest(other)


@pytest.mark.parametrize(
    ("function", "said"),
    [
        (yields_nonsense, r"test_process\.py:\d+: yields 'a cup of tea', which is not a request; "),
        (
            talks_to_itself,
            r"test_process\.py:\d+: yields more than 10,000 times without an API req",
        ),
        (asks_its_machine, r"test_process\.py:\d+: .* but tester does not run on a node"),
        (
            returns_nonsense,
            r"test_process\.py:\d+: returns_nonsense returns 7; expected None or a Reconciled",
        ),
    ],
)
def test_what_is_no_program_for_a_process_is_told(function: Any, said: str):
    with pytest.raises(NoProgram, match=said):
        work(runs(function))


def test_a_controller_of_ones_own_is_one_function():
    tester = controller("tester", "ConfigMap", careless)
    assert work(tester, "default/a").process.running[0].request == Get("ConfigMap", "default/a")


def looks_elsewhere(view: View, key: str) -> Reconciling:
    """Looks at a kind that it does not watch."""
    yield Get("ConfigMap", key)
    view.get(ConfigMap, key)


def test_a_program_that_looks_at_what_it_does_not_watch_is_told():
    asked = work(runs(looks_elsewhere))
    with pytest.raises(ProgramError, match=r"test_process\.py:\d+: .*no informer for ConfigMap"):
        hear(asked.process, NOW, 0, OK)
