"""Show upstream bugs on a release that has them, and not on one that has the fix.

    old_releases.py DIR [BUG...]    DIR has a folder VERSION/bin for each release in the table

`wavetank install-kubernetes VERSION --into DIR/VERSION` installs a release. A bug is shown if its
invariant is violated in at least 3 of 5 plays on the old release, and all 5 pass on the fixed one.
`real_trials.py DIR/VERSION story seed:N` prints the requests. The exit status is 1 unless every
bug is shown. This is not a blind test: the seeds were written with the catalogued bugs known.

Three more catalogued bugs were tried. 1.24.3 already has the fix of U110294. No invariant shows
U119434 on 1.25.3. The fix of U120649 has no effect without pull request 136920, which 1.34.3 lacks.
"""

from __future__ import annotations

import argparse
import sys
from collections import Counter
from functools import cache
from pathlib import Path
from typing import NamedTuple

from wavetank.real.component import CannotJudge
from wavetank.real.findings import Judge
from wavetank.real.invariants import real_checker
from wavetank.real.releases import find_release
from wavetank.real.trials import Trial, subject_of, trial_of
from wavetank.scenarios.seed_corpus import shipped_seeds
from wavetank.support.errors import BadInput
from wavetank.worlds import model_named

KUBE = model_named("kube")
PLAYS, NEEDED = 5, 3
COMPARISON = "releases_converge_to_same_state"
PASSED, UNDECIDED = "passed", "undecided"


class Case(NamedTuple):
    """A bug, by its upstream pull request, and the ``invariant`` that shows its harm.

    The seed is the first one of the ``subject`` whose script has the ``phrase``. Its number would
    change whenever the corpus is ranked again.
    """

    bug: str
    old: str
    fixed: str
    invariant: str
    subject: str
    phrase: str

    @property
    def seed(self) -> int:
        """The seed's place in the corpus."""
        return next(
            number
            for number, seed in enumerate(shipped_seeds())
            if subject_of(seed) == self.subject and self.phrase in "; ".join(seed.script)
        )


# fmt: off
CASES = (
    # These seeds were in the corpus before it was played on old releases.
    Case("113856", "1.25.3", "1.29.4", "component_does_not_crash_or_hang",  # not in the catalogue
         "job_failure_policy", "settle; wait 3; patch_object suspend=true"),
    Case("U115056", "1.25.3", "1.29.4", "podgc_marks_no_finished_pod_as_disrupted",
         "pod_garbage_collection", "switch_off n1; wait 3; at pod-garbage-collector:Get:Node"),
    Case("U119317", "1.25.3", "1.29.4", "daemonset_creates_one_pod_per_eligible_node",
         "daemon_set_nodes", "taint_node n1; taint_node n2; hold become_ready"),
    Case("U122499", "1.30.3", "1.31.4", "statefulset_does_not_own_claims_of_other_controllers",
         "stateful_set_claims", "patch_object 4 data-web-1; settle; roll_out web:2"),
    Case("U130035", "1.32.2", "1.34.3", "namespace_deletion_removes_pods_first",
         "namespace_deletion", "timer 1; patch_object 1 shop/p; timer 1"),
    # These seeds were written for the bug.
    Case("U109058", "1.24.3", "1.29.4", COMPARISON,
         "autoscaler_behavior", "delete_object HorizontalPodAutoscaler"),
    Case("U109694", "1.24.3", "1.29.4", "workload_status_converges",
         "stateful_set_adoption", "settle; wait 1; scale web 3; settle"),
    Case("U110721", "1.24.3", "1.25.3", "mounted_volume_is_attached_and_in_use",
         "volume_failover", "hold kubelet-n1/Pod*; delete_pod p1 True"),
    Case("U122025", "1.30.3", "1.31.4", COMPARISON,
         "cron_job_history", "at cronjob-controller:UpdateStatus:CronJob; delete_matching"),
    Case("U123233", "1.30.3", "1.31.4", "daemonset_respects_max_unavailable",
         "daemon_set", "hold become_ready; roll_out web:bad; settle; roll_out web:2"),
    Case("U132121", "1.32.2", "1.34.3", "workload_status_converges",
         "replica_set", "become_ready @0; settle; wait 1; release; settle; wait 4"),
    # An older seed shows this only if the collector happens to take one of two dependents first.
    Case("U132632", "1.32.2", "1.34.3", "gc_never_deletes_object_with_live_owner",
         "owner_graph", "at config-garbage-collector:Delete:*; patch_object 4 default/b; settle"),
)
# fmt: on


def outcome(judge: Judge, trial: Trial) -> str:
    """Play a trial, and return the name of the violated invariant, ``PASSED`` or ``UNDECIDED``."""
    try:
        runs = judge.runs(trial)
    except CannotJudge:
        return UNDECIDED
    violated = [each.findings[0].invariant.name for each in runs if each.findings]
    return violated[0] if violated else PASSED if runs[-1].requests else UNDECIDED


def is_shown(invariant: str, on_old: Counter[str], on_fixed: Counter[str]) -> bool:
    """Return whether these outcomes show a bug on the old release only."""
    return on_old[invariant] >= NEEDED and on_fixed[PASSED] == PLAYS


def main() -> int:
    parser = argparse.ArgumentParser(usage=__doc__)
    parser.add_argument("folder", type=Path)
    parser.add_argument("bugs", nargs="*")
    options = parser.parse_args()
    if unknown := set(options.bugs) - {each.bug for each in CASES}:
        parser.error(f"{min(unknown)} is not one of {', '.join(each.bug for each in CASES)}")
    cases = [each for each in CASES if each.bug in options.bugs or not options.bugs]
    release = cache(lambda version: find_release(options.folder / version))
    checker, shown = real_checker(KUBE), 0
    for case in cases:
        trial = trial_of(KUBE, shipped_seeds()[case.seed])
        assert trial is not None
        reference = (release(case.fixed),) if case.invariant == COMPARISON else ()
        line, counts = f"{case.bug:8} seed:{case.seed:<5}", []
        for version in case.old, case.fixed:
            judge = Judge(checker, (*reference, release(version)))
            counts.append(Counter(outcome(judge, trial) for _ in range(PLAYS)))
            line += f" {version}: {counts[-1][case.invariant]}/{PLAYS} "
            for other in counts[-1].keys() - {case.invariant, PASSED}:
                line += f"({counts[-1][other]} {other}) "
        verdict = is_shown(case.invariant, *counts)
        shown += verdict
        print(line, "shown by" if verdict else "NOT shown by", case.invariant, flush=True)
    print(f"{shown} of {len(cases)} bugs shown on the old release only")
    return int(shown < len(cases))


if __name__ == "__main__":
    try:
        sys.exit(main())
    except BadInput as error:
        sys.exit(str(error))
