"""CPU time and peak memory of plain tests on the cluster of ``examples/busy_day.py``. Linux only.

    python -m benchmarks.scale day SERVICES [--deploys 250]
    python -m benchmarks.scale failure SERVICES
    python -m benchmarks.scale deploys SERVICES [--deploys 10]
    python -m benchmarks.scale rollouts SERVICES [--deploys 10] [--durations]
    python -m benchmarks.scale idle SERVICES [--durations]
    python -m benchmarks.scale starts SERVICES [--durations]
    python -m benchmarks.scale real SERVICES [--deploys 10] [--programs build/programs/bin]

``day`` runs the example to its end, and ``failure`` its failing twin, with the report. ``deploys``
times one start, and then the mean deploy of that day with its idle time, before and after the loss
of a node. ``--deploys`` is the number in each of the two phases.

``rollouts`` times the start and the mean rollout, ``idle`` an idle day after one rollout, and
``starts`` the starts of eight tests. These three declare the example's durations only with
``--durations``. ``real`` is ``rollouts`` on a real control plane.

Several modes run in turn, as in ``failure deploys 500``. With ``--against PYTHON``, runs alternate
with those of another checkout's interpreter, and each mode's last line has the median ratios.
``--runs`` is the number of runs or pairs.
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
    "failure": "busy_day.py::test_day_without_one_hook",
    "deploys": "phases.py::test_deploys",
    "rollouts": "phases.py::test_rollouts",
    "idle": "phases.py::test_idle_day",
    "starts": "phases.py::test_start",
}


def measure(python, mode, deploys, args):
    """Run a test in a new process and folder, and return its figures by name."""
    has_durations = args.durations or mode == "deploys"
    environment = os.environ | {
        "SERVICES": str(args.services),
        "DEPLOYS": str(deploys),
        "OPTIONS": json.dumps({"durations": busy_day.DURATIONS} if has_durations else {}),
    }
    with TemporaryDirectory() as folder:
        for module in (busy_day, phases):
            shutil.copy(module.__file__, folder)
        Path(folder, phases.MANIFESTS).write_text(busy_day.fleet(args.services))
        log = Path(folder, phases.LOG)
        log.touch()
        command = [Path(python).absolute(), "-m", "pytest", "-q", TESTS[mode]]
        with subprocess.Popen(command, cwd=folder, env=environment, stdout=sys.stderr) as child:
            _, status, usage = os.wait4(child.pid, 0)
        if mode == "failure":
            if not list(Path(folder).glob("traces/*.json")):
                sys.exit(f"{TESTS[mode]} has saved no trace with {python}")
        elif status:
            sys.exit(f"{TESTS[mode]} has failed with {python}")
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


def run_mode(mode, args):
    deploys = args.deploys or (250 if mode in ("day", "failure") else 10)
    ratios = []
    for _ in range(args.runs):
        if mode == "real":
            show("real", real.measure(args.programs, args.services, deploys))
            continue
        ours = measure(sys.executable, mode, deploys, args)
        show(f"{mode}, this checkout", ours)
        if args.against:
            theirs = measure(args.against, mode, deploys, args)
            show(f"{mode}, the other", theirs)
            ratios.append({name.partition(" (")[0]: ours[name] / theirs[name] for name in ours})
    if ratios:
        medians = {name: median(each[name] for each in ratios) for name in ratios[0]}
        show(f"{mode}, median ratio", medians)


def main():
    parser = argparse.ArgumentParser(usage=__doc__)
    parser.add_argument("modes", nargs="+", choices=[*TESTS, "real"])
    parser.add_argument("services", type=int)
    parser.add_argument("--deploys", type=int)
    parser.add_argument("--durations", action="store_true")
    parser.add_argument("--against", metavar="PYTHON")
    parser.add_argument("--runs", type=int, default=1)
    parser.add_argument("--programs", type=Path, default=Path("build/programs/bin"))
    args = parser.parse_args()
    for mode in args.modes:
        run_mode(mode, args)


if __name__ == "__main__":
    main()
