"""CPU time and peak memory of plain tests on the cluster of ``examples/busy_day.py``. Linux only.

    python -m benchmarks.scale day SERVICES [--deploys 250]
    python -m benchmarks.scale rollouts SERVICES [--deploys 10] [--durations]
    python -m benchmarks.scale idle SERVICES [--durations]
    python -m benchmarks.scale starts SERVICES [--durations]
    python -m benchmarks.scale real SERVICES [--deploys 10] [--programs build/programs/bin]

``day`` runs the example to its end. ``rollouts`` times the start and the mean rollout, ``idle`` an
idle day after one rollout, and ``starts`` the starts of eight tests. They declare the example's
durations only with ``--durations``. ``real`` is ``rollouts`` on a real control plane.

With ``--against PYTHON``, runs alternate with those of another checkout's interpreter, and the
last line has the median ratios. ``--runs`` is the number of runs or pairs.
"""

import argparse
import json
import os
import shutil
import subprocess
import sys
from collections import Counter
from pathlib import Path
from statistics import median
from tempfile import TemporaryDirectory

from benchmarks.scale import phases, real
from examples import busy_day

TESTS = {
    "day": "busy_day.py::test_day",
    "rollouts": "phases.py::test_rollouts",
    "idle": "phases.py::test_idle_day",
    "starts": "phases.py::test_start",
}


def measure(python, args):
    """Run a test in a new process and folder, and return its figures by name."""
    environment = os.environ | {
        "SERVICES": str(args.services),
        "DEPLOYS": str(args.deploys),
        "OPTIONS": json.dumps({"durations": busy_day.DURATIONS} if args.durations else {}),
    }
    with TemporaryDirectory() as folder:
        for module in (busy_day, phases):
            shutil.copy(module.__file__, folder)
        Path(folder, phases.MANIFESTS).write_text(busy_day.fleet(args.services))
        log = Path(folder, phases.LOG)
        log.touch()
        command = [Path(python).absolute(), "-m", "pytest", "-q", TESTS[args.mode]]
        with subprocess.Popen(command, cwd=folder, env=environment, stdout=sys.stderr) as child:
            _, status, usage = os.wait4(child.pid, 0)
        if status:
            sys.exit(f"{TESTS[args.mode]} has failed with {python}")
        figures = Counter()
        for line in log.read_text().splitlines():
            figures.update(json.loads(line))
    return {
        **figures,
        "whole process (s)": usage.ru_utime + usage.ru_stime,
        "peak (MiB)": usage.ru_maxrss / 1024,
    }


def show(title, figures):
    values = ", ".join(f"{name} {value:.3f}" for name, value in figures.items())
    print(f"{title}: {values}", flush=True)


def main():
    parser = argparse.ArgumentParser(usage=__doc__)
    parser.add_argument("mode", choices=[*TESTS, "real"])
    parser.add_argument("services", type=int)
    parser.add_argument("--deploys", type=int)
    parser.add_argument("--durations", action="store_true")
    parser.add_argument("--against", metavar="PYTHON")
    parser.add_argument("--runs", type=int, default=1)
    parser.add_argument("--programs", type=Path, default=Path("build/programs/bin"))
    args = parser.parse_args()
    args.deploys = args.deploys or (250 if args.mode == "day" else 10)
    ratios = []
    for _ in range(args.runs):
        if args.mode == "real":
            show("real", real.measure(args.programs, args.services, args.deploys))
            continue
        ours = measure(sys.executable, args)
        show("this checkout", ours)
        if args.against:
            theirs = measure(args.against, args)
            show("the other", theirs)
            ratios.append({name.partition(" (")[0]: ours[name] / theirs[name] for name in ours})
    if ratios:
        show("median ratio", {name: median(each[name] for each in ratios) for name in ratios[0]})


if __name__ == "__main__":
    main()
