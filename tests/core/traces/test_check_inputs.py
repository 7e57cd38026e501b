"""The report of a failed assert reads its values without running any of their code."""

import asyncio
import sys
from functools import cache, wraps

import pytest

from tests.stateful.concurrency.machines import Kube, failure_of
from wavetank.core.traces.check_inputs import CheckInputs
from wavetank.core.traces.source_tree import source_tree_of

READS = []


class Watching(type):
    def __getattribute__(cls, name):
        READS.append(name)
        return super().__getattribute__(name)


class Proxy(metaclass=Watching):
    def __getattribute__(self, name):
        READS.append(name)
        raise RuntimeError(name)

    def __get__(self, instance, owner):
        READS.append("__get__")

    @property
    def __dict__(self):
        READS.append("__dict__")


class Name(str):
    def __eq__(self, other):
        READS.append("__eq__")

    __hash__ = str.__hash__


class WithoutModule:
    __module__ = None


def wraps_itself():
    pass


wraps_itself.__wrapped__ = wraps_itself


def inputs_of(check, value):
    """Return what flows into the statement on which ``check`` returns its frame."""
    frame = check(value)
    inputs = CheckInputs()
    READS.clear()
    inputs.add_statement(frame, source_tree_of(frame.f_code).statements[frame.f_lineno])
    return inputs


def uses_in_every_way(value):
    return sys._getframe() or value.replicas == value(value).ready or len(value.spec.pods)


@pytest.mark.parametrize(
    "make", [Proxy, lambda: Proxy, lambda: Name("web"), WithoutModule, lambda: wraps_itself]
)
def test_no_code_of_a_value_runs(make):
    inputs = inputs_of(uses_in_every_way, make())
    assert {"replicas", "ready", "pods", "len"} <= inputs.fields
    assert "other" not in inputs.strings
    assert READS == []


def reads_phase(pod):
    return pod.phase


@pytest.mark.parametrize(
    "wrap", [cache, staticmethod, property, lambda helper: wraps(helper)(lambda: None)]
)
def test_a_wrapped_helper_is_followed(wrap):
    assert "phase" in inputs_of(uses_in_every_way, wrap(reads_phase)).fields


@pytest.mark.costly
def test_an_assert_on_a_task_of_asyncio_is_reported():
    async def compare(self):
        task = asyncio.create_task(asyncio.sleep(0, 1))
        await task
        assert self.state.get("Deployment", "web").spec.replicas == task.result()

    def body(self):
        self.kubectl.scale("web", 2)
        asyncio.run(compare(self))

    trace = failure_of(body, Kube)
    assert "task.result()" in trace.evidence[0]
    assert "Deployment default/web" in trace.objects_read
