"""Threads, locks and queues."""

import queue
import threading
import time
from contextvars import ContextVar, copy_context

TENANT = ContextVar("tenant", default=None)


def _start(function, *arguments, **options):
    thread = threading.Thread(target=function, args=arguments, **options)
    thread.start()
    return thread


def _in_thread(function):
    results = []
    _start(lambda: results.append(function())).join()
    return results[0]


def _error_of(function):
    try:
        function()
    except Exception as error:
        return type(error).__name__
    return None


def alive_until_it_ends():
    go = threading.Event()
    thread = _start(go.wait)
    thread.join(0.002)
    was_alive = thread.is_alive()
    go.set()
    thread.join()
    return was_alive, thread.is_alive()


def misused_threads():
    thread = _start(int)
    thread.join()
    unstarted = threading.Thread()
    return [_error_of(e) for e in (thread.start, unstarted.join, threading.current_thread().join)]


def own_identity():
    is_main = _in_thread(lambda: threading.current_thread() is threading.main_thread())
    return is_main, _in_thread(threading.get_ident) == threading.get_ident()


def daemon_is_inherited():
    found = []
    _start(lambda: found.append(threading.Thread().daemon), daemon=True).join()
    return found, threading.Thread().daemon


def process_outlasts_its_thread():
    found = []
    _start(lambda: (time.sleep(0.002), found.append("late")))
    return found


def locals_are_separate():
    local = threading.local()
    local.name = "main"
    return _in_thread(lambda: vars(local).copy()), local.name


def new_context_is_empty():
    token = TENANT.set("a")
    try:
        return _in_thread(TENANT.get)
    finally:
        TENANT.reset(token)


def copied_context_is_kept():
    context = copy_context()
    context.run(TENANT.set, "a")
    return _in_thread(lambda: context.run(TENANT.get)), TENANT.get()


def lock_excludes():
    lock = threading.Lock()
    total = [0]

    def add():
        with lock:
            seen = total[0]
            time.sleep(0.001)
            total[0] = seen + 1

    for thread in [_start(add) for _ in range(3)]:
        thread.join()
    return total


def held_lock_times_out():
    lock = threading.Lock()
    with lock:
        return lock.acquire(False), lock.acquire(timeout=0.002), lock.locked()


def another_thread_releases_a_lock():
    lock = threading.Lock()
    lock.acquire()
    _in_thread(lock.release)
    return lock.locked(), _error_of(lock.release)


def reentrant_lock_has_an_owner():
    lock = threading.RLock()
    with lock, lock:
        return _in_thread(lambda: (lock.acquire(timeout=0.002), _error_of(lock.release)))


def condition_wakes_its_waiter():
    changed = threading.Condition()
    items = []

    def produce():
        with changed:
            items.append(1)
            changed.notify()

    with changed:
        missed = changed.wait_for(lambda: items, 0.002).copy()
        _start(produce)
        return missed, changed.wait_for(lambda: items)


def semaphore_counts():
    slots = threading.BoundedSemaphore(2)
    too_many = _error_of(slots.release)
    return too_many, [slots.acquire(timeout=0.002) for _ in range(3)]


def barrier_releases_all():
    barrier = threading.Barrier(3)
    numbers = []
    for thread in [_start(lambda: numbers.append(barrier.wait())) for _ in range(3)]:
        thread.join()
    return sorted(numbers), _error_of(lambda: barrier.wait(0.002))


def timer_can_be_cancelled():
    fired = []
    soon = threading.Timer(0.002, fired.append, ["soon"])
    never = threading.Timer(600, fired.append, ["never"])
    soon.start()
    never.start()
    soon.join()
    never.cancel()
    never.join()
    return fired


def bounded_queue_keeps_the_order():
    items = queue.Queue(1)
    _start(lambda: [items.put(each) for each in (1, 2, 3, None)])
    return list(iter(items.get, None))


def queues_time_out():
    full = queue.Queue(1)
    full.put(1)
    return (
        _error_of(lambda: full.put(2, timeout=0.002)),
        _error_of(lambda: queue.Queue().get(timeout=0.002)),
        _error_of(lambda: queue.SimpleQueue().get(timeout=0.002)),
    )


def queue_is_joined():
    jobs = queue.PriorityQueue()
    done = []
    for each in (3, 1, 2):
        jobs.put(each)
    _start(lambda: [(done.append(jobs.get()), jobs.task_done()) for _ in range(3)])
    jobs.join()
    return done.copy()
