"""Wall-clock seconds from starting ``wavetank serve`` to its first response. Limit: 0.5."""

from __future__ import annotations

import subprocess
import sys
from collections.abc import Mapping
from contextlib import closing
from http.client import HTTPConnection
from statistics import median
from time import perf_counter

from side_by_side import main

STARTS = 5


def seconds_to_start() -> float:
    """Return the seconds from starting the process until it has listed the nodes."""
    began = perf_counter()
    command = [sys.executable, "-m", "wavetank", "serve", "--no-save"]
    with subprocess.Popen(
        command, stdout=subprocess.PIPE, stderr=subprocess.DEVNULL, text=True
    ) as server:
        try:
            assert server.stdout is not None
            address = server.stdout.readline().partition("//")[2].partition(";")[0]
            with closing(HTTPConnection(address, timeout=10)) as connection:
                connection.request("GET", "/api/v1/nodes")
                assert connection.getresponse().status == 200
            return perf_counter() - began
        finally:
            server.kill()


def measure() -> Mapping[str, float]:
    """Return the median of several starts."""
    return {"serve, time to first response": median(seconds_to_start() for _ in range(STARTS))}


if __name__ == "__main__":
    main(measure, "s", more_is_better=False)
