"""CPU time of an idle simulated minute: ``full`` on three hosts, relative to ``kube``.

    python benchmarks/idle_control_plane.py

Both run the example cluster. Each minute is a call of ``run_for(60)``, as in a plain test.
"""

import time

from wavetank import ControlPlaneConfig, FullConfig, KubeConfig
from wavetank.core.extensions import invariants_for
from wavetank.core.models import model_named
from wavetank.core.runs.fair_schedule import FairSchedule
from wavetank.core.runs.run import Run
from wavetank.core.variants.control_plane import with_control_plane
from wavetank.invariants.checker import Checker
from wavetank.model.cluster.present_rules import with_present_rules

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


if __name__ == "__main__":
    cluster = KubeConfig(warm_up=1)
    hosts = with_control_plane(FullConfig(with_present_rules(cluster)), ControlPlaneConfig(hosts=3))
    for is_checked in (False, True):
        kube = seconds_per_minute("kube", cluster, is_checked)
        full = seconds_per_minute("full", hosts, is_checked)
        what = "with the built-in invariants" if is_checked else "without invariants"
        print(f"{what}: {full * 1000:.1f} ms against {kube * 1000:.1f} ms, {full / kube:.1f} times")
