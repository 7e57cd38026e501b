"""asyncio. An ``async def`` is run with ``asyncio.run``."""

import asyncio
import socket
import threading
import time
from asyncio import as_completed
from contextvars import ContextVar
from functools import wraps

TENANT = ContextVar("tenant", default=None)


def _program(main):
    return wraps(main)(lambda: asyncio.run(main()))


@_program
async def equal_sleeps_end_in_order():
    woken = []

    async def work(number):
        await asyncio.sleep(0.002)
        woken.append(number)

    await asyncio.gather(*map(work, range(9)))
    return woken


@_program
async def timers_follow_their_deadlines():
    loop = asyncio.get_running_loop()
    now = loop.time()
    fired = []
    for delay in (3, 1, 2):
        loop.call_at(now + delay / 1000, fired.append, delay)
    await asyncio.sleep(0.004)
    return fired


@_program
async def tasks_take_turns():
    turns = []

    async def work(name):
        for _ in range(2):
            turns.append(name)
            await asyncio.sleep(0)

    await asyncio.gather(work("a"), work("b"))
    return turns


def unsafe_put_does_not_wake_the_loop():
    """On a busy computer, the put can come before the loop sleeps. So it has several attempts."""

    async def has_slept():
        events = asyncio.Queue()
        getter = asyncio.create_task(events.get())
        await asyncio.sleep(0)
        timer = threading.Timer(0.005, events.put_nowait, ["event"])
        began = time.monotonic()
        timer.start()
        await asyncio.wait([getter], timeout=0.02)
        timer.join()
        return time.monotonic() - began > 0.019

    return any(asyncio.run(has_slept()) for _ in range(20))


@_program
async def safe_call_wakes_the_loop():
    loop = asyncio.get_running_loop()
    answer = loop.create_future()
    threading.Timer(0.002, loop.call_soon_threadsafe, [answer.set_result, 7]).start()
    return await answer


@_program
async def thread_runs_a_coroutine():
    loop = asyncio.get_running_loop()

    def ask():
        return asyncio.run_coroutine_threadsafe(asyncio.sleep(0.001, 7), loop).result()

    return await asyncio.to_thread(ask)


@_program
async def to_thread_copies_the_context():
    TENANT.set("a")
    return await asyncio.to_thread(TENANT.get)


@_program
async def executor_has_an_empty_context():
    TENANT.set("a")
    return await asyncio.get_running_loop().run_in_executor(None, TENANT.get)


@_program
async def task_has_a_copy_of_the_context():
    async def change():
        inherited = TENANT.get()
        TENANT.set("b")
        return inherited

    TENANT.set("a")
    return await asyncio.create_task(change()), TENANT.get()


@_program
async def as_completed_runs_each_coroutine_once():
    first = asyncio.sleep(0, 1)
    return sorted([await each for each in as_completed([first, first, asyncio.sleep(0.001, 2)])])


@_program
async def wait_returns_sets():
    tasks = [asyncio.create_task(asyncio.sleep(each)) for each in (0, 600)]
    done, pending = await asyncio.wait(tasks, return_when=asyncio.FIRST_COMPLETED)
    return type(done), done == {tasks[0]}, pending == {tasks[1]}, len(asyncio.all_tasks())


@_program
async def timeout_cancels():
    try:
        async with asyncio.timeout(0.002) as limit:
            await asyncio.Event().wait()
    except TimeoutError:
        return limit.expired()


@_program
async def shield_outlasts_a_timeout():
    go = asyncio.Event()
    task = asyncio.create_task(go.wait())
    try:
        await asyncio.wait_for(asyncio.shield(task), 0.002)
    except TimeoutError:
        go.set()
    return await task


@_program
async def task_group_cancels_the_others():
    async def fail():
        raise ValueError("no")

    try:
        async with asyncio.TaskGroup() as group:
            other = group.create_task(asyncio.sleep(600))
            group.create_task(fail())
    except ExceptionGroup as error:
        return error.exceptions, other.cancelled()


@_program
async def loop_has_the_monotonic_clock():
    loop = asyncio.get_running_loop()
    reads = [read() for read in (time.monotonic, loop.time, loop.time, time.monotonic)]
    return type(reads[1]), reads == sorted(reads), reads[0] < reads[-1]


@_program
async def streams_over_a_pair():
    left, right = socket.socketpair()
    reader, writer = await asyncio.open_connection(sock=left)
    with right:
        right.sendall(b"hello\n")
        line = await reader.readline()
    rest = await reader.read()
    writer.close()
    return line, rest


def loop_in_a_thread_is_stopped():
    loop = asyncio.new_event_loop()
    thread = threading.Thread(target=loop.run_forever)
    thread.start()
    result = asyncio.run_coroutine_threadsafe(asyncio.sleep(0.001, 7), loop).result()
    loop.call_soon_threadsafe(loop.stop)
    thread.join()
    loop.close()
    return result


def run_cancels_the_remaining_tasks():
    ended = []

    async def linger():
        try:
            await asyncio.sleep(600)
        finally:
            ended.append("cancelled")

    async def main():
        task = asyncio.create_task(linger())
        await asyncio.sleep(0)
        return task

    return asyncio.run(main()).cancelled(), ended
