"""Show upstream bugs on a release that has them, and not on one that has the fix.

    old_releases.py DIR [BUG...]    DIR has a folder VERSION/bin for each release in the table

`wavetank install-kubernetes VERSION --into DIR/VERSION` installs a release. A bug is shown if its
invariant is violated in at least 3 of 5 plays on the old release, and all 5 pass on the fixed one.
`real_trials.py DIR/VERSION story seed:ID` prints the requests. The exit status is 1 unless every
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

from wavetank.core.errors import BadInput
from wavetank.core.models import model_named
from wavetank.programs.kubernetes.component import CannotJudge
from wavetank.programs.kubernetes.findings import TrialRunner
from wavetank.programs.kubernetes.invariants import real_component_checker
from wavetank.programs.kubernetes.releases import find_release
from wavetank.programs.kubernetes.trials import Trial, trial_from_scenario
from wavetank.search.scenarios.seed_corpus import seed_with_id

KUBE = model_named("kube")
PLAYS, NEEDED = 5, 3
COMPARISON = "releases_converge_to_same_state"
PASSED, UNDECIDED = "passed", "undecided"


class Case(NamedTuple):
    """A bug, by its upstream pull request, and the ``invariant`` that shows its harm.

    ``seed`` is the id of the seed, which stays the same when the corpus is ranked again.
    """

    bug: str
    old: str
    fixed: str
    invariant: str
    seed: str


# fmt: off
CASES = (
    # These seeds were in the corpus before it was played on old releases.
    Case("113856", "1.25.3", "1.29.4", "component_does_not_crash_or_hang",  # not in the catalogue
         "sec020a5979"),
    Case("U115056", "1.25.3", "1.29.4", "podgc_marks_no_finished_pod_as_disrupted",
         "s7bb6030f26"),
    Case("U119317", "1.25.3", "1.29.4", "daemonset_creates_one_pod_per_eligible_node",
         "sda7e89cec6"),
    Case("U122499", "1.30.3", "1.31.4", "statefulset_does_not_own_claims_of_other_controllers",
         "s95eb883bb8"),
    Case("U130035", "1.32.2", "1.34.3", "namespace_deletion_removes_pods_first",
         "s60e6fb4b15"),
    # These seeds were written for the bug.
    Case("U109058", "1.24.3", "1.29.4", COMPARISON,
         "s5e37c3a2ae"),
    Case("U109694", "1.24.3", "1.29.4", "workload_status_converges",
         "sb2b84b1080"),
    Case("U110721", "1.24.3", "1.25.3", "mounted_volume_is_attached_and_in_use",
         "s19661555d5"),
    Case("U122025", "1.30.3", "1.31.4", COMPARISON,
         "sf580afacd1"),
    Case("U123233", "1.30.3", "1.31.4", "daemonset_respects_max_unavailable",
         "s3312416b7c"),
    Case("U132121", "1.32.2", "1.34.3", "workload_status_converges",
         "s41f9736dbf"),
    # An older seed shows this only if the collector happens to take one of two dependents first.
    Case("U132632", "1.32.2", "1.34.3", "gc_never_deletes_object_with_live_owner",
         "sef32ce64ca"),
)
# fmt: on


def outcome(judge: TrialRunner, trial: Trial) -> str:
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
    checker, shown = real_component_checker(KUBE), 0
    for case in cases:
        trial = trial_from_scenario(KUBE, seed_with_id(case.seed))
        assert trial is not None
        reference = (release(case.fixed),) if case.invariant == COMPARISON else ()
        line, counts = f"{case.bug:8} seed:{case.seed:<5}", []
        for version in case.old, case.fixed:
            judge = TrialRunner(checker, (*reference, release(version)))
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
