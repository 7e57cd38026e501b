"""Pools of threads, and their futures."""

import threading
from concurrent.futures import FIRST_EXCEPTION, Future, ThreadPoolExecutor, as_completed, wait
from multiprocessing.pool import ThreadPool


def map_keeps_the_order():
    with ThreadPoolExecutor(3) as pool:
        return list(pool.map(abs, range(0, -6, -1)))


def error_reaches_the_caller():
    with ThreadPoolExecutor() as pool:
        return pool.submit(int, "x").exception()


def result_times_out():
    try:
        return Future().result(0.002)
    except TimeoutError:
        return "timeout"


def as_completed_times_out():
    try:
        return list(as_completed([Future()], timeout=2**-8))
    except TimeoutError as error:
        return error


def as_completed_follows_the_completions():
    futures = [Future() for _ in range(3)]
    futures[2].set_result(2)
    order = []
    for each in as_completed(futures):
        order.append(each.result())
        if order[-1]:
            futures[order[-1] - 1].set_result(order[-1] - 1)
    return order


def wait_ends_at_the_first_error():
    with ThreadPoolExecutor() as pool:
        done, pending = wait([Future(), pool.submit(int, "x")], return_when=FIRST_EXCEPTION)
    return len(done), len(pending)


def only_a_queued_job_is_cancelled():
    has_begun = threading.Event()
    go = threading.Event()
    with ThreadPoolExecutor(1) as pool:
        running = pool.submit(lambda: (has_begun.set(), go.wait()))
        queued = pool.submit(int)
        has_begun.wait()
        cancelled = running.cancel(), queued.cancel()
        go.set()
    return cancelled


def future_is_printed_as_usual():
    return repr(Future()).split()[::3], isinstance(Future(), Future)


def initializer_runs_in_the_worker():
    local = threading.local()
    with ThreadPoolExecutor(1, initializer=setattr, initargs=(local, "name", "worker")) as pool:
        return pool.submit(lambda: local.name).result(), hasattr(local, "name")


def pool_of_multiprocessing():
    with ThreadPool(2) as pool:
        return pool.map(abs, [-1, -2, -3])
