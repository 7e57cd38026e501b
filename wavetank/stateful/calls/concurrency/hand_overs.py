"""Wakes the tasks that another has unblocked, and decides for which client a shared thread works.

Clients share a library's thread that is older than they are, or that is in a pool which the test
has given to them. Such a thread works for the client that has woken it last.
"""

from __future__ import annotations

import sys
from collections.abc import Iterable, Sequence
from concurrent.futures import thread as pool_threads
from math import inf
from threading import Timer

from wavetank.stateful.calls.concurrency.tasks import Task, TaskKind

_POOL_WORKER = pool_threads._worker.__code__
_POOL_JOB = pool_threads._WorkItem.run.__code__


def wake_blocked(waker: Task, tasks: Iterable[Task]) -> list[Task]:
    """Evaluate the conditions that only a task can make true. Return the tasks that have woken."""
    woken = []
    for task in tasks:
        wait = task.wait
        if wait is None or not wait.is_local:
            continue
        was_met = wait.is_met
        if wait.evaluate() and not was_met:
            woken.append(task)
            is_moved = task.client != waker.client
            if (is_moved or waker.kind is not TaskKind.CONNECTION) and task.is_librarys_thread:
                task.work_for(waker)
    return woken


def has_busy_threads(tasks: Sequence[Task], client: int, now: float) -> bool:
    """Return whether a client has non-daemon threads, other than the idle workers of a pool."""
    own = [each for each in tasks if each.client == client]
    due = [each.principal for each in own if each.is_due(now)]
    return any(
        each in due or not _is_idle_worker(each, own)
        for each in own
        if each.kind is TaskKind.THREAD and each.thread and not each.thread.thread.daemon
    )


def _is_idle_worker(task: Task, tasks: Sequence[Task]) -> bool:
    """Return whether a suspended thread is a library's, and only waits to be given work.

    One that waits for a time or for a server goes on by itself, unless it outlasts its client.
    """
    assert task.thread is not None
    if isinstance(task.thread.thread, Timer) or not task.is_librarys_thread:
        return False
    codes = [each.f_code for each in task.present_frames(sys._getframe())]
    is_between_jobs = _POOL_WORKER in codes and _POOL_JOB not in codes
    if is_between_jobs or task.is_shared or task.is_of_fixture:
        return True
    has_deadline = task.wait is not None and task.wait.deadline < inf
    return not has_deadline and not any(each.sender is task for each in tasks)
