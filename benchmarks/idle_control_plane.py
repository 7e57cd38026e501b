"""CPU time of a simulated control plane.

    python benchmarks/idle_control_plane.py
    python -m benchmarks.idle_control_plane --recorded [GROUP ...]

The first times an idle minute of the example cluster: ``full`` on three hosts, relative to
``kube``. Each minute is a call of ``run_for(60)``, as in a plain test.

The second simulates the first recording of each scenario of a real control plane, and compares its
CPU time with the seconds that the real one took. The CPU time includes the cluster's start and the
probes, but no built-in invariant. The real seconds include no start. A group is a file of
scenarios in ``tests/real_control_plane/recorded``, such as ``basics``; the default is all.
"""

import argparse
import time
from pathlib import Path
from tempfile import TemporaryDirectory
from types import SimpleNamespace

from wavetank import ControlPlaneConfig, FullConfig, KubeConfig
from wavetank.core.extensions import invariants_for
from wavetank.core.models import model_named
from wavetank.core.runs.fair_schedule import FairSchedule
from wavetank.core.runs.run import Run
from wavetank.core.variants.control_plane import with_control_plane
from wavetank.invariants.checker import Checker
from wavetank.plugin.simulations import SimulationFactory
lazy from tests.real_control_plane.suite import FILES, recordings_of
lazy from tools.real_control_plane.replay import simulate

MINUTES = 60


def seconds_per_minute(name, config, is_checked):
    model = model_named(name)
    run = Run(model, config, Checker.of(model, invariants_for(model) if is_checked else ()))
    schedule = FairSchedule(model, lambda: run.state)

    def run_for(seconds):
        for action in schedule.run_for(seconds):
            before = run.state
            run.step(action)
            schedule.note(before, action, run.state)

    run_for(60)
    began = time.process_time()
    for _ in range(MINUTES):
        run_for(60)
    return (time.process_time() - began) / MINUTES


def cpu_and_real_seconds(scenario, recording):

    test = SimpleNamespace(nodeid=recording.scenario, name=recording.scenario, stash={})
    with TemporaryDirectory() as folder, SimulationFactory(test) as new_cluster:

        def start(manifests, **options):
            path = Path(folder, "app.yaml")
            path.write_text(manifests, encoding="utf-8")
            return new_cluster(path, check_model=False, **options)

        began = time.process_time()
        simulated = simulate(scenario, recording, start)
        return time.process_time() - began, simulated.seconds


def print_speed(name, cpu, real):
    print(f"{name}: {real:,} real s in {cpu:.1f} CPU-s, {real / cpu:.0f} times as fast", flush=True)


def compare_with_recordings(groups):

    times = []
    for group in groups or FILES:
        for name, scenario in FILES[group].items():
            times.append(cpu_and_real_seconds(scenario, recordings_of(name)[0]))
            print_speed(name, *times[-1])
    print_speed(f"all {len(times)}", *map(sum, zip(*times, strict=True)))


def compare_idle_minutes():
    cluster = KubeConfig(warm_up=1)
    hosts = with_control_plane(FullConfig(cluster), ControlPlaneConfig(hosts=3))
    for is_checked in (False, True):
        kube = seconds_per_minute("kube", cluster, is_checked)
        full = seconds_per_minute("full", hosts, is_checked)
        what = "with the built-in invariants" if is_checked else "without invariants"
        print(f"{what}: {full * 1000:.1f} ms against {kube * 1000:.1f} ms, {full / kube:.1f} times")


if __name__ == "__main__":
    parser = argparse.ArgumentParser(description=__doc__.splitlines()[0])
    parser.add_argument("--recorded", nargs="*", metavar="GROUP")
    if (recorded := parser.parse_args().recorded) is None:
        compare_idle_minutes()
    else:
        compare_with_recordings(recorded)
