"""Runs ``pytest`` and ``wavetank`` in forks of an interpreter that has only imported them.

The imports are most of a short command's time. A fork of the test's own process would inherit the
suite's patches and Hypothesis profile, and so would not print what a user sees.
"""

import atexit
import gc
import inspect
import json
import os
import pkgutil
import signal
import subprocess
import sys
from contextlib import suppress
from importlib import import_module
from pathlib import Path
from tempfile import NamedTemporaryFile

PROGRAMS = ("pytest", "wavetank")

PACKAGES = (
    *("model", "invariants", "core", "manifests", "search"),
    *("report", "engine", "stateful", "checks"),
)
LIBRARIES = ("pytest", "anyio.pytest_plugin", "time_machine", "xdist.looponfail", "pdb")
RARELY_USED = {"proofs", "explore", "first_release"}

PRELOAD_FILTER = "ignore:Module already imported so:pytest.PytestAssertRewriteWarning"


class ForkServer:
    """The interpreter, which starts with the first command and ends with this process."""

    def __init__(self):
        self._process = None

    def run(self, words, folder, environment):
        """Return the exit code of a command, and all of its output."""
        if self._process is None:
            self._start(environment)
        with NamedTemporaryFile("r", encoding="utf-8") as output:
            request = json.dumps([words, str(folder), environment, output.name])
            try:
                print(request, file=self._process.stdin, flush=True)
                code = int(self._process.stdout.readline())
            except BaseException:  # after a timeout, the next test must not get this reply
                self._stop()
                raise
            return code, output.read()

    def _start(self, environment):
        self._process = subprocess.Popen(
            [sys.executable, "-P", __file__],
            env=environment | {"OPENBLAS_NUM_THREADS": "1"},  # a fork would lose the threads
            stdin=subprocess.PIPE,
            stdout=subprocess.PIPE,
            text=True,
            start_new_session=True,
        )
        atexit.register(self._stop)

    def _stop(self):
        atexit.unregister(self._stop)
        os.killpg(self._process.pid, signal.SIGKILL)
        self._process.communicate()
        self._process = None


SERVER = ForkServer()


def _import_package(name):
    for module in pkgutil.iter_modules(getattr(import_module(name), "__path__", ())):
        if module.name not in RARELY_USED:
            _import_package(f"{name}.{module.name}")


def preload():
    """Do once what each fork of this process would otherwise repeat."""
    for name in LIBRARIES:
        with suppress(ImportError):  # an extra is not installed
            import_module(name)
    for name in PACKAGES:
        _import_package(f"wavetank.{name}")
    inspect.getmodule(inspect.currentframe())  # indexes all modules, as a first traceback does


def _prepare_server():
    from wavetank.core.processes.garbage_collection import GC_THRESHOLD

    gc.set_threshold(GC_THRESHOLD)
    preload()
    gc.freeze()


def _fork_for_each_request():
    """Return a request in its fork. The server itself exits when its input ends."""
    for line in sys.stdin:
        child = os.fork()
        if child == 0:
            return json.loads(line)
        _, status = os.waitpid(child, 0)
        print(os.waitstatus_to_exitcode(status), flush=True)
    sys.exit()


def _run_and_exit(words, folder, environment, output):
    import pytest
    from hypothesis.configuration import set_hypothesis_home_dir

    from wavetank.cli import main

    os.chdir(folder)
    set_hypothesis_home_dir(Path(folder, ".hypothesis"))  # its default is fixed on import
    os.environ.clear()
    os.environ.update(environment)
    os.dup2(os.open(os.devnull, os.O_RDONLY), 0)
    os.dup2(os.open(output, os.O_WRONLY | os.O_APPEND), 1)
    os.dup2(1, 2)
    sys.argv = words
    code = pytest.main(["-W", PRELOAD_FILTER, *words[1:]]) if words[0] == "pytest" else main()
    atexit._run_exitfuncs()
    sys.stdout.flush()
    os._exit(code)  # freeing the modules would copy their pages


if __name__ == "__main__":
    _prepare_server()
    _run_and_exit(*_fork_for_each_request())
