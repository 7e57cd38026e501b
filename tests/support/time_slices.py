"""Asks Linux for long time slices, for this process and its children.

Two simulations that share a core evict each other from its caches every few milliseconds, which
costs about a seventh of their CPU time. A longer slice does not raise a process's share of the CPU.
"""

import ctypes
import os
import platform
import struct
import sys

SLICE_NANOSECONDS = 60_000_000

SCHED_SETATTR = {"x86_64": 314, "aarch64": 274}
"""The number of the system call, which glibc wraps only since 2.41."""

SCHED_ATTR = struct.Struct("IIQiIQQQ")
"""size, policy, flags, nice, priority, runtime, deadline and period; see sched_setattr(2)."""


def request_long_time_slices():
    """This has no effect before Linux 6.12, or on other systems."""
    number = SCHED_SETATTR.get(platform.machine())
    if sys.platform != "linux" or number is None or os.sched_getscheduler(0) != os.SCHED_OTHER:
        return
    fields = (SCHED_ATTR.size, os.SCHED_OTHER, 0, os.nice(0), 0, SLICE_NANOSECONDS, 0, 0)
    ctypes.CDLL(None).syscall(number, 0, SCHED_ATTR.pack(*fields), 0)
