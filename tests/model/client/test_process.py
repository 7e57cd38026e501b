"""A process: a queue of keys, and programs that wait."""

from __future__ import annotations

from typing import Any

import pytest
from attrs import evolve, frozen

from wavetank.model.api.config import ConfigMap
from wavetank.model.api.custom_resources import CustomKind
from wavetank.model.api.meta import ObjectMeta
from wavetank.model.api.namespace import Namespace
from wavetank.model.api.object_codec import decode_object
from wavetank.model.apiserver.requests import Create, Get, Response
from wavetank.model.client.controller import Controller, controller
from wavetank.model.client.effects import (
    EmitObservation,
    Look,
    Recall,
    Reconciled,
    Reconciling,
    Remember,
    Spawn,
)
from wavetank.model.client.lifecycle import enqueue_due_keys, reset_after_crash
from wavetank.model.client.observed import Answered, Asked, ReconcileBegan, ReconcileRan
from wavetank.model.client.process import (
    Process,
    ProcessEnvironment,
    ProcessStepResult,
    reconcile_queued_key,
    resume_with_response,
    why_not_reconcile,
)
from wavetank.model.client.view import View
from wavetank.model.digest import digest
from wavetank.model.interface import Observation
from wavetank.model.machines.commands import InspectMachine
from wavetank.model.program import NoProgram, ProgramError

NOW = ProcessEnvironment(View(now=100))
OK = Response(201)
CONFLICT = Response(409, "Conflict", "somebody was faster")


@frozen
class BellRung(Observation):
    """The bell was rung."""


def create_two_config_maps(view: View, key: str) -> Reconciling:
    """Create two ConfigMaps, one after the other."""
    for name in ("one", "two"):
        made: Response = yield Create(ConfigMap(ObjectMeta(name)))
        if not made.ok:
            return Reconciled(requeue_after=30, note=made.reason)
    return Reconciled(note="made both")


def count_runs(view: View, key: str) -> Reconciling:
    """Remember how often it has run; ask; remember again what it heard."""
    count: int = yield Recall()
    yield Remember(count + 1)
    yield Get("ConfigMap", key)
    count = yield Recall()
    yield Remember(count + 10)
    return None


def ignore_response(view: View, key: str) -> Reconciling:
    """Does not look at the answer."""
    yield Get("ConfigMap", key)


def spawn_request(view: View, key: str) -> Reconciling:
    """Ask beside the queue, and be done."""
    yield EmitObservation(BellRung())
    yield Spawn(ignore_response, (view, key))
    return Reconciled(note="asked")


def read_clock_around_request(view: View, key: str) -> Reconciling:
    """What the clock says before and after an answer."""
    yield Get("ConfigMap", key)
    later: View = yield Look()
    return Reconciled(note=f"{view.now} then {later.now}")


def yield_non_request(view: View, key: str) -> Reconciling:
    """No request."""
    yield "a cup of tea"  # type: ignore[misc]


def loop_forever(view: View, key: str) -> Reconciling:
    """Never comes to an end."""
    while True:
        yield Recall()


def query_machine_without_node(view: View, key: str) -> Reconciling:
    """Runs on no node."""
    yield InspectMachine()


def returns_nonsense(view: View, key: str) -> Any:
    """No Reconciled."""
    yield Recall()
    return 7


def controller_running(function: Any, **more: Any) -> Controller:
    return Controller("tester", (), function, **more)


def reconcile_once(tester: Controller, *keys: str, memory: Any = None) -> ProcessStepResult:
    process = Process("tester", memory, queue=keys or ("a",))
    return reconcile_queued_key(tester, process, NOW)


def observations_of(stepped: ProcessStepResult, kind: type[Any]) -> list[Any]:
    return [each for each in stepped.observed if isinstance(each, kind)]


def test_request_waits_to_be_sent_and_response_triggers_the_next():
    first = reconcile_once(controller_running(create_two_config_maps))
    assert first.process.running[0].request == Create(ConfigMap(ObjectMeta("one")))
    assert first.process.unsent() == (0,)
    second = resume_with_response(first.process, NOW, 0, OK)
    assert second.process.running[0].request == Create(ConfigMap(ObjectMeta("two")))
    done = resume_with_response(second.process, NOW, 0, OK)
    assert not done.process.running
    assert observations_of(done, ReconcileRan)[0].note == "made both"


def test_responses_and_reconciles_are_observed():
    first = reconcile_once(controller_running(create_two_config_maps))
    assert [type(each) for each in first.observed] == [ReconcileBegan, Asked]
    refused = resume_with_response(first.process, NOW, 0, CONFLICT)
    assert [type(each) for each in refused.observed] == [Answered, ReconcileRan]


def test_program_handles_an_error_response_and_sets_its_requeue():
    first = reconcile_once(controller_running(create_two_config_maps))
    refused = resume_with_response(first.process, NOW, 0, CONFLICT)
    assert (refused.process.queue, refused.process.later) == ((), ((130, "a"),))
    assert enqueue_due_keys(refused.process, 129).queue == ()
    assert enqueue_due_keys(refused.process, 130).queue == ("a",)


def test_key_is_requeued_when_a_program_ends_on_an_error():
    asked = reconcile_once(controller_running(ignore_response))
    assert resume_with_response(asked.process, NOW, 0, CONFLICT).process.queue == ("a",)
    assert resume_with_response(asked.process, NOW, 0, OK).process.queue == ()


def test_memory_is_updated_at_once_and_survives_a_pending_request():
    asked = reconcile_once(controller_running(count_runs), memory=0)
    assert asked.process.memory == 1
    assert resume_with_response(asked.process, NOW, 0, OK).process.memory == 11


def test_a_crash_drops_programs_queue_and_memory():
    tester = controller_running(count_runs, start=0)
    asked = reconcile_once(tester, "a", "b", memory=5)
    assert reset_after_crash(tester, asked.process) == Process("tester", 0, up=False)


def test_program_can_refresh_its_view_after_a_response():
    asked = reconcile_once(controller_running(read_clock_around_request))
    done = resume_with_response(asked.process, ProcessEnvironment(View(now=160)), 0, OK)
    assert observations_of(done, ReconcileRan)[0].note == "100 then 160"


def test_a_program_that_is_spawned_leaves_the_queue_free():
    tester = controller_running(spawn_request)
    first = reconcile_once(tester, "a", "b")
    assert observations_of(first, BellRung) and observations_of(first, ReconcileRan)
    assert why_not_reconcile(tester, first.process) is None
    second = reconcile_queued_key(tester, first.process, NOW)
    assert sorted(second.process.running) == [0, 1]
    answered = resume_with_response(second.process, NOW, 0, OK)
    assert list(answered.process.running) == [1], "a program keeps its number"


def test_workers_reconcile_distinct_keys_concurrently():
    one, two = (
        controller_running(create_two_config_maps),
        controller_running(create_two_config_maps, workers=2),
    )
    busy = reconcile_once(one, "a", "b").process
    assert why_not_reconcile(one, busy) == "all workers are waiting for API responses"
    assert why_not_reconcile(two, busy) is None
    again = reconcile_once(two, "a", "a").process
    assert why_not_reconcile(two, again) == "that key is already being reconciled"


def test_concurrent_programs_are_not_limited_in_number():
    tester = controller_running(spawn_request)
    process = Process("tester", queue=tuple("abcdefg"))
    while why_not_reconcile(tester, process) is None:
        process = reconcile_queued_key(tester, process, NOW).process
    assert [each.name for each in process.running.values()] == list("abcdefg")


def test_key_is_dequeued_by_name_from_any_position():
    tester = controller_running(ignore_response)
    process = Process("tester", queue=("a", "b", "c", "d", "e"))
    assert why_not_reconcile(tester, process, "f") == "'f' is not in the work queue"
    taken = reconcile_queued_key(tester, process, NOW, "d").process
    assert taken.queue == ("a", "b", "c", "e")
    assert [each.key for each in taken.running.values()] == ["d"]


def test_programs_for_one_key_get_distinct_stable_names():
    tester = controller_running(spawn_request)
    process = Process("tester", queue=("a",))
    for _ in range(3):
        process = reconcile_queued_key(tester, evolve(process, queue=("a",)), NOW).process
    assert [each.name for each in process.running.values()] == ["a", "a #2", "a #3"]
    process = resume_with_response(process, NOW, 0, OK).process
    assert [each.name for each in process.running.values()] == ["a #2", "a #3"]
    process = reconcile_queued_key(tester, evolve(process, queue=("a",)), NOW).process
    assert sorted(each.name for each in process.running.values()) == ["a", "a #2", "a #3"]


def test_processes_with_the_same_history_are_equal():
    one, other = (
        reconcile_once(controller_running(create_two_config_maps)).process for _ in range(2)
    )
    assert one == other and hash(one) == hash(other) and digest(one) == digest(other)


@pytest.mark.parametrize(
    ("function", "said"),
    [
        (
            yield_non_request,
            r"test_process\.py:\d+: yields 'a cup of tea', which is not a request; ",
        ),
        (
            loop_forever,
            r"test_process\.py:\d+: yields more than 10,000 times without an API req",
        ),
        (query_machine_without_node, r"test_process\.py:\d+: .* but tester does not run on a node"),
        (
            returns_nonsense,
            r"test_process\.py:\d+: returns_nonsense returns 7; expected None or a Reconciled",
        ),
    ],
)
def test_invalid_program_raises_no_program(function: Any, said: str):
    with pytest.raises(NoProgram, match=said):
        reconcile_once(controller_running(function))


def create_config_map_in_no_namespace(view, key):
    yield Create(
        decode_object({"apiVersion": "v1", "kind": "ConfigMap", "metadata": {"name": "a"}})
    )


def create_namespace(view, key):
    yield Create(Namespace(ObjectMeta("shop", "")))


def create_cluster_scoped_resource(view, key):
    yield Create(CustomKind("example.com/v1", "Region").new("north", namespace=""))


def create_config_map_in_default_namespace(view, key):
    yield Create(ConfigMap(ObjectMeta("a")))


def test_creating_a_namespaced_object_without_a_namespace_is_refused():
    with pytest.raises(
        NoProgram, match=r"test_process\.py:\d+: creates a ConfigMap without a name"
    ):
        reconcile_once(controller_running(create_config_map_in_no_namespace))


@pytest.mark.parametrize(
    "function",
    [create_namespace, create_cluster_scoped_resource, create_config_map_in_default_namespace],
)
def test_other_creations_that_name_no_namespace_are_sent(function):
    (asked,) = observations_of(reconcile_once(controller_running(function)), Asked)
    assert isinstance(asked.request, Create)


def test_custom_controller_is_a_single_function():
    tester = controller("tester", "ConfigMap", ignore_response)
    assert reconcile_once(tester, "default/a").process.running[0].request == Get(
        "ConfigMap", "default/a"
    )


def read_unwatched_kind(view: View, key: str) -> Reconciling:
    """Looks at a kind that it does not watch."""
    yield Get("ConfigMap", key)
    view.get(ConfigMap, key)


def test_reading_an_unwatched_kind_raises_program_error():
    asked = reconcile_once(controller_running(read_unwatched_kind))
    with pytest.raises(ProgramError, match=r"test_process\.py:\d+: .*no informer for ConfigMap"):
        resume_with_response(asked.process, NOW, 0, OK)
