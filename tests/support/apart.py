"""Something done in a process of its own that begins at once: a fork of this one.

A new process would import the whole model again, which takes a second of computing. What is done
here declares, loads and changes what it likes, and nothing of it stays.
"""

import gc
import os
import sys
import traceback
from collections.abc import Callable
from pathlib import Path
from tempfile import TemporaryDirectory

import pytest
from attrs import frozen

from tests.support.fork_server import PRELOAD_FILTER


@frozen
class ProcessResult:
    """How a process ended."""

    returncode: int
    stdout: str
    stderr: str


def run_in_fork(call: Callable[[], int], folder: Path, text: str = "") -> ProcessResult:
    """``call()`` in a process of its own, in ``folder``, which ends with the code that it returns.

    ``text`` is what it can read from its standard input.
    """
    sys.stdout.flush()
    sys.stderr.flush()
    with TemporaryDirectory() as name:
        place = Path(name)
        (place / "in").write_text(text)
        child = os.fork()
        if child == 0:
            _run_child_and_exit(call, folder, place)
        _, status = os.waitpid(child, 0)
        code = os.waitstatus_to_exitcode(status)
        return ProcessResult(code, (place / "out").read_text(), (place / "err").read_text())


def _run_child_and_exit(call: Callable[[], int], folder: Path, place: Path) -> None:
    """In the child: do it and end."""
    code = 99
    gc.freeze()  # what was there before stays there: a look at all of it takes longer than the rest
    try:
        os.chdir(folder)
        sys.stdin = (place / "in").open(encoding="utf-8")
        sys.stdout = (place / "out").open("w", encoding="utf-8")
        sys.stderr = (place / "err").open("w", encoding="utf-8")
        for number, stream in enumerate((sys.stdin, sys.stdout, sys.stderr)):
            os.dup2(stream.fileno(), number)  # for processes that it starts itself
        code = call()
    except SystemExit as done:
        code = done.code if isinstance(done.code, int) else 2
    except BaseException:
        traceback.print_exc()
    finally:
        sys.stdout.flush()
        sys.stderr.flush()
        os._exit(code)


def run_pytest_in_fork(folder: Path, *options: str) -> pytest.RunResult:
    """A pytest session in ``folder``, in a process of its own."""

    def session() -> int:
        sys.modules.pop("wavetank.plugin.plugin", None)  # so that it is loaded as anywhere else
        return pytest.main(["-p", "no:cacheprovider", "-W", PRELOAD_FILTER, *options])

    done = run_in_fork(session, folder)
    print(done.stdout, done.stderr)  # shown if the test fails
    return pytest.RunResult(
        done.returncode, done.stdout.splitlines(), done.stderr.splitlines(), duration=0
    )
