"""A judge in a process of its own: asked on standard input, it tells on the descriptor named."""

from __future__ import annotations

import pickle
import signal
import sys

from wavetank.mutants.forks import send
from wavetank.mutants.judges import judge

if __name__ == "__main__":
    for number in (signal.SIGINT, signal.SIGPIPE):  # it ends silently with who has asked
        signal.signal(number, signal.SIG_DFL)
    send(lambda: judge(pickle.load(sys.stdin.buffer)), int(sys.argv[1]))
