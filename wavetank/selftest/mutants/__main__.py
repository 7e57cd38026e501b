"""Subprocess entry point that tests mutants with one oracle.

Reads the request from standard input, and writes results to the file descriptor given as argument.
"""

from __future__ import annotations

import pickle
import signal
import sys

from wavetank.core.processes.forking import send_results
from wavetank.selftest.mutants.oracles import run_oracle

if __name__ == "__main__":
    for number in (signal.SIGINT, signal.SIGPIPE):  # exit silently together with the parent
        signal.signal(number, signal.SIG_DFL)
    send_results(lambda: run_oracle(pickle.load(sys.stdin.buffer)), int(sys.argv[1]))
