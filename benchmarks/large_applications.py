"""CPU time and peak memory of passing machine tests of generated applications.

    python benchmarks/large_applications.py [CASE ...] [--against ../other] [--cpu-limit 900]

A case is ``readme`` (examples/shop), ``pass:N`` (a whole test of N
workloads) or ``singles:N`` (all their single disturbances, and one random step). Each runs under
pytest in a new process. With ``--against``,
both checkouts run at the same time, so that background load affects them alike.

CPU time includes start-up and child processes. Memory is the peak of the largest process.
"""

import argparse
import json
import os
import re
import resource
import signal
import subprocess
import sys
import tempfile
from contextlib import suppress
from dataclasses import dataclass
from pathlib import Path

from claims import objects as o

ROOT = Path(__file__).resolve().parents[1]
CASES = ("readme", "pass:10", "singles:50", "singles:500")
NAMESPACES = ("shop", "data", "search", "tools")
REQUESTS = o.requesting({"cpu": "100m", "memory": "128Mi"})

HEADER = """
from hypothesis import settings
from hypothesis.stateful import invariant

from wavetank import stateful


class App(stateful.KubeMachine):
    manifests = "k8s/"
    start_converged = True
"""

UNIFORM_CLAIM = """
    @invariant()
    def front_serves(self):
        assert self.state.serving_pods("app0") or self._is_excused()

    def _is_excused(self):
        # The default operations can delete it, and three faults can stop its three pods.
        state = self.state
        spent = sum(state.config.faults.values()) - sum(state.faults.left.values())
        return state.user_operations_left < state.config.max_user_operations or spent > 2
"""

MIXED_CLAIM = """
    faults = {"crash_node": 1, "crash_process": 1}
    fault_seconds = {"crash_process": 10}
    user_operations = ["rollout", "drain", "delete_pod", "change_load"]
    max_user_operations = 1

    front_answers = stateful.requests_succeed(
        "shop/app0", allow_partial=True, within=600, needs={"shop/app0": ["data/app1"]}
    )
"""

FOOTER = """

TestApp = App.TestCase
"""

NO_VARIATION = """
{machine}.vary = ()
"""

ONLY_SINGLES = """
from wavetank.engine import reduction
from wavetank.search.timelines.search import STAGE_SHARES, SearchStage

# The step limits are proportional to the settings, which are cut to one random step here.
usual = TestApp.settings.max_examples * TestApp.settings.stateful_step_count
STAGE_SHARES[SearchStage.SINGLES] *= usual * {factor}
reduction.WHOLE_CLUSTER_SHARE *= usual
App.max_disturbances = 1
TestApp.settings = settings(TestApp.settings, max_examples=1, stateful_step_count=1)
"""
LIFTED = 1_000_000
"""A factor for the step limit that no search reaches."""


def uniform_application(workloads):
    """Return Deployments with Services, and a budget for every third."""
    objects = []
    for number in range(workloads):
        name = f"app{number}"
        replicas, pod = (2, REQUESTS) if number else (3, REQUESTS | o.apart(name))
        objects += [o.deployment(name, replicas, pod), o.service(name)]
        if number % 3 == 0:
            objects.append(o.budget(name, maxUnavailable=1))
    return objects


def mixed_application(workloads):
    """Return Deployments, StatefulSets, Services, budgets and autoscalers in four namespaces."""
    namespaces = {}
    for number in range(workloads):
        name = f"app{number}"
        replicas, pod = (3, REQUESTS | o.apart(name)) if number < 2 else (2, REQUESTS)
        if number % 5 == 1:
            objects = [o.stateful_set(name, replicas, pod), o.service(name, clusterIP="None")]
        elif number % 5 == 3:
            scaled = o.loaded(o.deployment(name, replicas, pod), "100m")
            objects = [scaled, o.service(name), o.autoscaler(name, replicas, 4)]
        else:
            objects = [o.deployment(name, replicas, pod), o.service(name)]
        if number < 2 or number % 3 == 0:
            objects.append(o.budget(name, maxUnavailable=1))
        namespaces.setdefault(NAMESPACES[number % len(NAMESPACES)], []).extend(objects)
    return [obj for name, each in namespaces.items() for obj in o.in_namespace(name, *each)]


SHAPES = {
    "uniform": (uniform_application, UNIFORM_CLAIM),
    "mixed": (mixed_application, MIXED_CLAIM),
}


def sources_of(case, options, keeps_limit):
    """Return the text of a case's manifests and of its test."""
    kind, _, workloads = case.partition(":")
    if kind == "readme":
        names = ("k8s/web.yaml", "test_shop.py")
        manifests, test = ((ROOT / "examples" / "shop" / name).read_text() for name in names)
        manifests, machine = manifests.replace("Recreate", "RollingUpdate"), "Shop"
    else:
        application, claim = SHAPES[options.shape]
        manifests = "\n---\n".join(map(json.dumps, application(int(workloads))))
        test, machine = HEADER + claim + FOOTER, "App"
    if not options.vary:
        test += NO_VARIATION.format(machine=machine)
    if kind == "singles":
        test += ONLY_SINGLES.format(factor=1 if keeps_limit else LIFTED)
    return manifests, test


@dataclass(frozen=True)
class Measurement:
    seconds: float
    mebibytes: float
    has_passed: bool
    is_lower_bound: bool
    output: str

    def __str__(self):
        figures = f"{self.seconds:.1f} CPU-s, {self.mebibytes:.0f} MiB"
        if self.is_lower_bound:
            return f"at least {figures} (stopped at the CPU limit)"
        if not self.has_passed:
            return f"FAILED after {figures}\n{self.output}"
        summary = re.search(r"(?ms)^\w+ \(kube\).*?\n(.*?)^(?!  )", self.output)
        return f"{figures}\n{summary[1] if summary else self.output}".rstrip()


def start_test(folder, checkout, sources, options):
    """Write a test into a new folder, and start it with a checkout's code."""
    (folder / "k8s").mkdir(parents=True)
    for name, text in zip(("k8s/app.yaml", "test_app.py"), sources, strict=True):
        (folder / name).write_text(text)
    environment = os.environ | {"PYTHONPATH": str(checkout), "PYTHONHASHSEED": "0"}
    environment |= {"WAVETANK_FIX_SECONDS": "0", "PYTHONDONTWRITEBYTECODE": ""}
    environment["WAVETANK_FULL_REPORTS"] = "1"
    environment.pop("CI", None)  # it selects another Hypothesis profile

    def limit_cpu():
        if options.cpu_limit:
            resource.setrlimit(resource.RLIMIT_CPU, (options.cpu_limit, options.cpu_limit))

    with (folder / "output.txt").open("w") as output:
        return subprocess.Popen(
            [sys.executable, "-m", "pytest", "-q", f"--hypothesis-seed={options.seed}"],
            cwd=folder,
            env=environment,
            stdout=output,
            stderr=subprocess.STDOUT,
            start_new_session=True,
            preexec_fn=limit_cpu,
        )


def finish_test(folder, process, cpu_limit):
    """Wait for a test, and return what it used."""
    _, status, usage = os.wait4(process.pid, 0)
    process.returncode = os.waitstatus_to_exitcode(status)
    seconds = usage.ru_utime + usage.ru_stime
    mebibytes = usage.ru_maxrss / (1 << (20 if sys.platform == "darwin" else 10))
    was_killed = -process.returncode in (signal.SIGKILL, signal.SIGXCPU)
    # If only a worker reached the limit, the test fails with that worker's time included.
    was_stopped = bool(cpu_limit and status and (was_killed or seconds >= cpu_limit))
    output = (folder / "output.txt").read_text()
    return Measurement(seconds, mebibytes, not status, was_stopped, output)


def measure(case, checkouts, options):
    """Run a case in all checkouts at once."""
    with tempfile.TemporaryDirectory() as name:
        tests = []
        try:
            for number, checkout in enumerate(checkouts):
                folder = Path(name, str(number))
                sources = sources_of(case, options, options.keep_limit and not number)
                tests.append((folder, start_test(folder, checkout, sources, options)))
            return [finish_test(*each, options.cpu_limit) for each in tests]
        finally:
            for _, process in tests:
                with suppress(ProcessLookupError):  # workers can outlive a test that was stopped
                    os.killpg(process.pid, signal.SIGKILL)


def describe_speedup(ours, theirs):
    if not ours.has_passed or not (theirs.has_passed or theirs.is_lower_bound):
        return "no ratio"
    bound = "at least " if theirs.is_lower_bound else ""
    return f"{bound}{theirs.seconds / ours.seconds:.2f} times as fast"


def case_name(text):
    if not re.fullmatch(r"readme|(pass|singles):([2-9]|[1-9]\d+)", text):
        raise argparse.ArgumentTypeError("expected readme, pass:N or singles:N, with N from 2")
    return text


def main():
    parser = argparse.ArgumentParser(
        description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter
    )
    parser.add_argument("cases", nargs="*", type=case_name, default=CASES, metavar="CASE")
    parser.add_argument("--shape", choices=SHAPES, default="uniform")
    parser.add_argument("--vary", action="store_true", help="keep the default of the option vary")
    parser.add_argument("--against", type=Path, metavar="CHECKOUT")
    parser.add_argument("--cpu-limit", type=int, metavar="SECONDS", help="for each process")
    parser.add_argument(
        "--keep-limit", action="store_true", help="keep this checkout's step limit in singles:N"
    )
    parser.add_argument("--seed", type=int, default=1)
    options = parser.parse_args()
    if options.against and not (options.against / "wavetank").is_dir():
        parser.error(f"--against: {options.against} is not a checkout of wavetank")
    checkouts = [ROOT, *([options.against.resolve()] if options.against else [])]
    has_failed = False
    for case in options.cases:
        results = measure(case, checkouts, options)
        for checkout, result in zip(checkouts, results, strict=True):
            print(f"{case}, {checkout.name}: {result}", flush=True)
            has_failed |= not (result.has_passed or result.is_lower_bound)
        if options.against:
            print(f"{case}: {describe_speedup(*results)}", flush=True)
    return int(has_failed)


if __name__ == "__main__":
    sys.exit(main())
