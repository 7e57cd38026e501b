"""CPU time and peak memory of each feature, as a user runs it. Linux only.

    python -m benchmarks.features [FEATURE ...] [--size 1] [--against PYTHON] [--limit 900]

``--size`` multiplies each input: its Services, hosts, clients, resources or seconds. Tests have one
job, seed 1 and no search for fixes. With ``--against``, each run starts together with one of
another checkout's interpreter, so that both meet the same load, and its line ends with their ratio.
A run is ended after ``--limit`` CPU-seconds. The exit code is 1 if a verdict is not as expected.

The name ``slow-set`` stands for five passing tests whose procedures take long to search. After
several ratios, the last line has their geometric mean.
"""

import argparse
import os
import resource
import subprocess
import sys
from contextlib import ExitStack
from functools import partial
from pathlib import Path
from statistics import geometric_mean
from tempfile import TemporaryDirectory
from typing import NamedTuple

from benchmarks.features.inputs import FEATURES, SETS


class Measurement(NamedTuple):
    seconds: float
    mebibytes: float
    exit_code: int

    def describe(self, expected):
        problem = "" if self.exit_code == expected else f" (exit code {self.exit_code})"
        return f"{self.seconds:6.1f} s {self.mebibytes:4.0f} MiB{problem}"


def start(python, feature, folder, args):
    """Write the feature's input, and start its command."""
    for name, text in feature.files(args.size).items():
        path = folder / name
        path.parent.mkdir(exist_ok=True)
        path.write_text(text)
    ignored = ("CI", "PYTHONDONTWRITEBYTECODE")
    return subprocess.Popen(
        [Path(python).absolute(), "-m", *feature.command.split()],
        cwd=folder,
        env={name: value for name, value in os.environ.items() if name not in ignored},
        stdin=subprocess.DEVNULL,
        stdout=sys.stderr if args.verbose else subprocess.DEVNULL,
        stderr=subprocess.STDOUT,
        preexec_fn=partial(resource.setrlimit, resource.RLIMIT_CPU, (args.limit, args.limit)),
    )


def wait_for(child):
    _, status, usage = os.wait4(child.pid, 0)
    seconds = usage.ru_utime + usage.ru_stime
    return Measurement(seconds, usage.ru_maxrss / 1024, os.waitstatus_to_exitcode(status))


def measure(feature, args):
    """Return the measurement of this checkout, and then any of the other."""
    with ExitStack() as stack:
        children = []
        for python in filter(None, (sys.executable, args.against)):
            folder = Path(stack.enter_context(TemporaryDirectory()))
            children.append(stack.enter_context(start(python, feature, folder, args)))
        return [wait_for(each) for each in children]


def main():
    choices = ", ".join([*FEATURES, *SETS])
    parser = argparse.ArgumentParser(usage=__doc__, epilog=f"features: {choices}")
    parser.add_argument("features", nargs="*", metavar="FEATURE")
    parser.add_argument("--size", type=int, default=1)
    parser.add_argument("--against", metavar="PYTHON")
    parser.add_argument("--limit", type=int, default=900)
    parser.add_argument("--verbose", action="store_true", help="show the output of each run")
    args = parser.parse_args()
    names = [name for given in args.features for name in SETS.get(given, [given])]
    for name in set(names) - FEATURES.keys():
        parser.error(f"unknown feature {name}; choose from {choices}")
    has_surprise = False
    ratios = []
    for name in names or FEATURES:
        feature = FEATURES[name]
        ours, *others = measure(feature, args)
        line = f"{name:28} {ours.describe(feature.exit_code)}"
        for theirs in others:
            line += f"; the other {theirs.describe(feature.exit_code)}"
            ratios.append(ours.seconds / theirs.seconds)
            line += f"; ratio {ratios[-1]:.2f}"
        print(line, flush=True)
        has_surprise |= ours.exit_code != feature.exit_code
    if len(ratios) > 1:
        print(f"geometric mean of {len(ratios)} ratios: {geometric_mean(ratios):.2f}")
    sys.exit(has_surprise)


if __name__ == "__main__":
    main()
