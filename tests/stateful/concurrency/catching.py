"""Code that catches the errors of a function, shaped like that of libraries and test helpers."""

import asyncio
import logging
import sys
import time
from concurrent.futures import Future
from contextlib import suppress

# Retries.


class Attempts:
    """The state of a retry, as in tenacity."""

    def __init__(self, on_giving_up=Future.result):
        self.on_giving_up = on_giving_up
        self.outcome = None
        self.count = 0

    def __enter__(self):
        pass

    def __exit__(self, _kind, error, _traceback):
        if error:
            self.set_exception(error)
        else:
            self.set_result(None)
        return True

    def __iter__(self):
        while next_action(self) is AGAIN:
            yield self

    def set_result(self, result):
        self.outcome = Future()
        self.outcome.set_result(result)

    def set_exception(self, error):
        self.outcome = Future()
        self.outcome.set_exception(error)


AGAIN = object()


def next_action(state):
    if state.outcome and not state.outcome.exception():
        return state.outcome.result()
    if state.count == 4:
        return state.on_giving_up(state.outcome)
    state.outcome = None
    state.count += 1
    time.sleep(1)
    return AGAIN


def like_tenacity(function, on_giving_up=Future.result):
    state = Attempts(on_giving_up)
    while True:
        action = next_action(state)
        if action is AGAIN:
            try:
                result = function()
            except BaseException:
                state.set_exception(sys.exception())
            else:
                state.set_result(result)
        else:
            return action


def like_stamina(function):
    for attempt in Attempts():
        with attempt:
            return function()
    return None


def with_iterator(function):
    for attempt in Attempts():
        with attempt:
            function()


def like_backoff(function, caught=Exception, raises=True):
    tries = 0
    while True:
        tries += 1
        try:
            result = function()
        except caught:
            if tries == 4:
                if raises:
                    raise
                return None
            time.sleep(1)
        else:
            return result


def with_timeout_error(function):
    for _ in range(4):
        try:
            return function()
        except Exception as error:
            last = error
        time.sleep(1)
    raise TimeoutError from last


def with_break(function):
    for _ in range(4):
        with suppress(Exception):
            function()
            break
        time.sleep(1)
    else:
        function()


def with_flag(function):
    deadline = time.monotonic() + 4
    is_done = False
    while not is_done:
        try:
            function()
            is_done = True
        except Exception:
            if time.monotonic() > deadline:
                raise
            time.sleep(1)


def with_finally(function):
    for _ in range(4):
        try:
            function()
        except Exception:
            continue
        else:
            return
        finally:
            time.sleep(1)
    raise TimeoutError


def with_recursion(function, tries=4):
    try:
        return function()
    except Exception:
        if not tries:
            raise
    time.sleep(1)
    return with_recursion(function, tries - 1)


def holds(function):
    try:
        function()
    except Exception:
        return False
    return True


def with_predicate(function):
    for _ in range(4):
        if holds(function):
            return
        time.sleep(1)
    raise TimeoutError


def in_a_task(function):
    async def retry():
        for remaining in reversed(range(4)):
            try:
                return function()
            except Exception:
                if not remaining:
                    raise
            await asyncio.sleep(1)
        return None

    async def main():
        task = asyncio.create_task(retry())
        await asyncio.sleep(9)
        return await task

    return asyncio.run(main())


def returning_false(function):
    for _ in range(4):
        try:
            function()
            return True
        except Exception:
            time.sleep(1)
    return False


# Loops that go on.


def each_round(function):
    for _ in range(3):
        try:
            function()
        except Exception:
            logging.getLogger(__name__).debug("the callback has failed")
        time.sleep(1)


def until_last_event(function):
    events = ["added", "modified", "deleted"]
    failures = 0
    while failures < 5:
        event = events.pop(0)
        try:
            function()
            failures = 0
        except Exception as error:
            failures += 1
            if isinstance(error, MemoryError):
                raise
        if event == "deleted":
            return


def until_stop_is_returned(function):
    def handle(_event):
        return function()

    for event in ("added", "modified", "deleted"):
        try:
            if handle(event) == "stop":
                break
        except Exception:
            continue


def with_reconnection(function):
    while True:
        try:
            for _ in range(3):
                try:
                    function()
                except Exception:
                    time.sleep(1)
            return
        except ConnectionError:
            time.sleep(1)


def ignoring_outcome(function):
    for _ in range(3):
        holds(function)


def once(function):
    try:
        function()
    except BaseException:
        return


# Others.


def converting(function):
    try:
        function()
    except Exception as error:
        raise ValueError from error


def validate(value):
    assert value


def checking_itself():
    with suppress(Exception):
        validate(None)
