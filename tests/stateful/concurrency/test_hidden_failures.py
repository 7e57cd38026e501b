"""A failure that the user's code never sees fails the test. One that is retried does not."""

import asyncio
import shutil
import time
import unittest
from contextlib import suppress
from dataclasses import dataclass
from functools import partial
from importlib.util import module_from_spec, spec_from_file_location
from unittest.mock import Mock

import pytest
from hypothesis.stateful import invariant

from tests.stateful.concurrency import catching
from tests.stateful.concurrency.catching import validate
from tests.stateful.concurrency.machines import Etcd, once, summary_of
from wavetank.stateful import WeakPassWarning

pytestmark = pytest.mark.slow


@pytest.fixture(scope="module")
def library(tmp_path_factory):
    """The module ``catching``, as if it were installed."""
    file = shutil.copy(catching.__file__, tmp_path_factory.mktemp("site-packages"))
    spec = spec_from_file_location("library", file)
    module = module_from_spec(spec)
    spec.loader.exec_module(module)
    return module


@pytest.fixture(params=["library", "helper"])
def catcher(request, library):
    return library if request.param == "library" else catching


def in_client(function):
    """Another client makes calls meanwhile, at which a swallowed assertion would end the run."""

    def go(self):
        def other():
            for _ in range(2):
                self.increment()
                time.sleep(1.5)

        return self.concurrently(function, other)[0]

    return once(go)


def in_loop(main):
    return once(lambda self: asyncio.run(main()))


def failing(times):
    remaining = iter(range(times))

    def check():
        assert next(remaining, None) is None, "not yet"

    return check


# Retries.

RETRIES = [
    "like_tenacity",
    "like_stamina",
    "like_backoff",
    "with_iterator",
    "with_timeout_error",
    "with_break",
    "with_flag",
    "with_finally",
    "with_recursion",
    "with_predicate",
    "in_a_task",
]


@pytest.mark.costly
@pytest.mark.parametrize("name", RETRIES)
def test_an_assertion_that_is_retried_until_it_holds_is_no_failure(catcher, name):
    def client():
        getattr(catcher, name)(failing(2))

    in_client(client)


@pytest.mark.costly
@pytest.mark.parametrize("name", RETRIES)
def test_the_caller_of_a_retry_can_expect_it_to_give_up(library, name):
    def client():
        with pytest.raises((AssertionError, TimeoutError)):
            getattr(library, name)(failing(99))

    in_client(client)


@pytest.mark.costly
@pytest.mark.parametrize("name", ["like_backoff", "with_timeout_error"])
def test_a_client_that_is_stopped_while_it_retries_has_not_failed(library, name):
    client = partial(getattr(library, name), failing(99))
    once(lambda self: self.concurrently(client, stop_after=2.5))


@pytest.mark.costly
@pytest.mark.parametrize(
    ("name", "options"),
    [
        ("returning_false", {}),
        ("like_backoff", {"raises": False}),
        ("like_tenacity", {"on_giving_up": lambda outcome: None}),
    ],
)
def test_a_retry_that_gives_up_quietly_fails_unless_its_result_is_used(library, name, options):
    retry = partial(getattr(library, name), **options)

    def ignores(self):
        retry(failing(99))

    def checks(self):
        assert not retry(failing(99))

    once(checks)
    with pytest.raises(AssertionError, match="not yet"):
        once(ignores)


@pytest.mark.costly
def test_a_retry_that_gives_up_in_a_callback_fails_the_test(library):
    with pytest.raises(AssertionError, match="not yet"):
        in_client(lambda: library.each_round(lambda: library.with_timeout_error(failing(99))))


# Swallowed assertions.


@pytest.mark.costly
@pytest.mark.parametrize(
    "name",
    [
        "each_round",
        "until_last_event",
        "until_stop_is_returned",
        "with_reconnection",
        "ignoring_outcome",
    ],
)
def test_a_callback_that_fails_once_among_passing_calls_fails_the_test(catcher, name):
    with pytest.raises(AssertionError, match="not yet"):
        once(lambda self: getattr(catcher, name)(failing(1)))


class TwoLeaders(AssertionError):
    pass


@dataclass
class TwoOwners(AssertionError):
    names: tuple


def raise_(kind, *arguments):
    raise kind(*arguments)


def raise_local_subclass():
    class Local(AssertionError):
        pass

    raise Local


@pytest.mark.costly
@pytest.mark.parametrize(
    "check",
    [
        lambda: raise_(TwoLeaders),
        lambda: raise_(TwoOwners, ("a", "b")),
        raise_local_subclass,
        lambda: Mock().assert_called_once_with(1),
        Mock().assert_called,
        lambda: unittest.TestCase().assertEqual(1, 2),
        lambda: pytest.fail("both lead"),
    ],
)
def test_every_kind_of_assertion_fails_the_test_if_it_is_swallowed(catcher, check):
    with pytest.raises((AssertionError, pytest.fail.Exception)):
        once(lambda self: catcher.once(check))


def test_subclasses_of_assertion_error_are_as_before_after_a_run():
    before = [dict(vars(each)) for each in (TwoLeaders, TwoOwners, pytest.fail.Exception)]
    assert once(lambda self: (TwoLeaders("a").args, TwoOwners("b").names)) == (("a",), "b")
    assert [dict(vars(each)) for each in (TwoLeaders, TwoOwners, pytest.fail.Exception)] == before


def test_a_subclass_can_be_caught_by_its_name():
    def go(self):
        with suppress(TwoLeaders):
            raise_(TwoLeaders)

    once(go)


@pytest.mark.costly
def test_a_librarys_own_assertion_is_not_the_users(library):
    in_client(library.checking_itself)
    in_client(lambda: catching.once(lambda: library.validate(None)))


@pytest.mark.costly
def test_an_assertion_that_a_library_converts_reaches_the_caller(library):
    def client():
        with pytest.raises(ValueError, match=r"^$"):
            library.converting(failing(1))
        time.sleep(3)

    in_client(client)


@pytest.mark.costly
def test_an_assertion_in_a_helper_of_another_file_is_a_claim():
    class Idle(Etcd):
        @invariant()
        def is_never_reached(self):
            if self.state is None:
                assert self.state

    def go(self):
        validate(self.etcd_client().put("a", "1"))

    with pytest.warns(WeakPassWarning, match="never reached an assertion"):
        summary_of(go, Idle)


# Tasks of asyncio.


async def dies():
    return {}["missing"]


async def asserts():
    failing(1)()


@pytest.mark.parametrize("seconds", [0, 5])
def test_a_dead_task_is_reported_instead_of_the_assertion_that_it_has_caused(seconds):
    async def main():
        task = asyncio.create_task(dies())
        await asyncio.sleep(seconds)
        task.cancel()
        failing(1)()

    with pytest.raises(KeyError, match="missing"):
        in_loop(main)


def test_a_dead_task_fails_a_test_that_would_pass():
    async def main():
        await asyncio.wait([asyncio.create_task(dies())])

    with pytest.raises(KeyError, match="missing"):
        in_client(main)


@pytest.mark.parametrize("function", [dies, asserts])
def test_an_exception_that_is_retrieved_is_the_programs_business(function):
    async def main():
        seen = await asyncio.gather(function(), return_exceptions=True)
        watched = asyncio.create_task(function())
        watched.add_done_callback(lambda task: seen.append(task.exception()))
        late = asyncio.create_task(function())
        await asyncio.sleep(1)
        with pytest.raises((KeyError, AssertionError)):
            await late
        with pytest.raises((KeyError, AssertionError)):
            await asyncio.gather(function(), function())
        with pytest.raises(ExceptionGroup):
            async with asyncio.TaskGroup() as group:
                group.create_task(function())
        return seen

    assert len(in_loop(main)) == 2


@pytest.mark.costly
def test_an_assertion_that_is_gathered_only_to_be_dropped_fails_the_test():
    async def main(function):
        await asyncio.gather(function(), return_exceptions=True)

    in_loop(partial(main, dies))
    with pytest.raises(AssertionError, match="not yet"):
        in_loop(partial(main, asserts))


@pytest.mark.costly
def test_a_cancelled_task_is_no_failure():
    async def main():
        tasks = [asyncio.create_task(asyncio.sleep(9)) for _ in range(2)]
        await asyncio.sleep(1)
        tasks[0].cancel()

    in_loop(main)


@pytest.mark.costly
def test_a_librarys_dead_task_gives_a_warning():
    async def main():
        await asyncio.wait([asyncio.create_task(asyncio.sleep("long"))])

    def go(self):
        asyncio.run(main())
        self.increment()
        assert self.value("n")

    with pytest.warns(WeakPassWarning, match="a task of asyncio that can end with TypeError"):
        summary_of(go)


@pytest.mark.costly
def test_a_stopped_client_fails_only_by_a_dead_task_that_it_could_not_have_awaited():
    async def keeps():
        task = asyncio.create_task(dies())
        await asyncio.sleep(9)
        with suppress(KeyError):
            await task

    async def forgets():
        asyncio.create_task(dies())  # noqa: RUF006
        await asyncio.sleep(9)

    def go(self):
        self.concurrently(keeps, stop_after=2)
        assert not self.value("n")

    with pytest.warns(WeakPassWarning, match="not awaited so far, that can end with KeyError"):
        summary_of(go)
    with pytest.raises(KeyError):
        once(lambda self: self.concurrently(forgets, stop_after=2))


@pytest.mark.costly
@pytest.mark.parametrize("function", [dies, asserts])
def test_a_kill_before_a_task_is_awaited_is_no_failure(function):
    def go(self):
        async def main():
            task = asyncio.create_task(function())
            await asyncio.sleep(1)
            self.etcd_client().put("a", "1")
            with suppress(KeyError, AssertionError):
                await task

        asyncio.run(main())
        assert self.value("a")

    summary_of(go, restart_after=1)
