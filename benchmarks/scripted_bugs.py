"""Which of the scripted upstream bugs do the guarantees catch without the reference checks?

    python benchmarks/scripted_bugs.py                   all bugs, against the guarantees
    python benchmarks/scripted_bugs.py U22516 U103805    only these
    python benchmarks/scripted_bugs.py --level all       against both levels
    python benchmarks/scripted_bugs.py --harm            search on from failed reference checks

Each script in ``tests/core/defects/upstream/`` runs with its bug and on the clean model. Its
actions are replayed under the invariants, and the recovery phase follows. The exit status is 1 if
the clean model violates an invariant or is undecided.
"""

import argparse
import sys
from collections import Counter
from importlib import import_module
from pathlib import Path
from unittest.mock import patch

from wavetank.core.defects.bank import all_defects, put_back
from wavetank.core.extensions import invariants_for
from wavetank.core.runs.run import Run, clear_initial_state_cache
from wavetank.core.runs.shrink import shrink
from wavetank.core.traces.record import build_trace
from wavetank.invariants.checker import Checker
from wavetank.invariants.invariant import Level
from wavetank.model.assembled.kube import KUBE
from wavetank.model.cluster.cluster import ControlPlane
from wavetank.model.interface import Model
from wavetank.search.hunts.impact_search import search_deviation_impact

sys.path.insert(0, str(Path(__file__).resolve().parent.parent))


def record_script(name):
    """Run a bug's script, and return the configuration and actions of the last cluster in it."""
    origins, last = {}, []
    step, transitions = Model.step, Model.transitions

    def note(before, action, after):
        if isinstance(after, ControlPlane):
            _, config, actions = origins.get(id(before), (None, before.config, ()))
            last[:] = origins[id(after)] = after, config, (*actions, action)

    def noting_step(model, state, action):
        with patch.object(Model, "transitions", transitions):
            done = step(model, state, action)
        note(state, action, done.state)
        return done

    def noting_transitions(model, state, action, **options):
        for small, done in transitions(model, state, action, **options):
            note(state, small, done.state)
            state = done.state
            yield small, done

    with patch.multiple(Model, step=noting_step, transitions=noting_transitions):
        import_module(f"tests.core.defects.upstream.{name.lower()}").harm()
    return last[1], last[2]


def run_script(name, invariants):
    """Return the run of a bug's script and its recovery phase, up to the first violation."""
    config, actions = record_script(name)
    clear_initial_state_cache()
    run = Run(KUBE, config, Checker.of(KUBE, invariants))
    for action in actions:
        if not run.findings:
            run.step(action)
    if not run.findings:
        run.settle()
    return run


def judge_script(name, invariants):
    """Return the verdict on a bug's script (violated, undecided or held), and the findings."""
    run = run_script(name, invariants)
    if run.recovery is not None and run.recovery.verdict == "not_reached":
        return "undecided", run.findings
    return "violated" if run.findings else "held", run.findings


def count_harms(bugs):
    """Shrink each deviation as a hunt does, and search on from it for a violated guarantee."""
    shown = []
    for bug in bugs:
        with put_back(bug):
            run = run_script(bug.id, invariants_for(KUBE))
            if not run.findings or run.findings[0].invariant.level is not Level.REFERENCE:
                continue
            deviation = build_trace(shrink(run).run, bug, "script", 0, digested=False)
        harm = search_deviation_impact(deviation)
        shown.append(harm.trace is not None)
        print(f"{bug.id:8} {deviation.invariant}\n{'':9}{harm.headline()}", flush=True)
    print(f"The harm is shown for {sum(shown)} of the {len(shown)} bugs that deviate first.")


def main():
    parser = argparse.ArgumentParser(description=__doc__.splitlines()[0])
    parser.add_argument("bugs", nargs="*", type=str.upper)
    parser.add_argument("--level", choices=("guarantees", "reference", "all"), default="guarantees")
    parser.add_argument("--evidence", action="store_true", help="print each violation's messages")
    parser.add_argument("--harm", action="store_true", help="search on from each deviation")
    options = parser.parse_args()
    bugs = {each.id: each for each in all_defects() if each.is_benchmark}
    if unknown := set(options.bugs) - set(bugs):
        parser.error(f"no scripted bug {', '.join(sorted(unknown))}")
    if options.harm:
        return count_harms(bugs[name] for name in options.bugs or bugs)
    invariants = [i for i in invariants_for(KUBE) if options.level in ("all", i.level.selector)]
    verdicts, false_alarms = Counter(), 0
    for name in options.bugs or bugs:
        with put_back(bugs[name]):
            verdict, findings = judge_script(name, invariants)
        clean, alarms = judge_script(name, invariants)
        verdicts[verdict] += 1
        false_alarms += clean != "held"
        print(f"{name:8} {verdict:9} {', '.join(each.invariant.name for each in findings)}")
        for each in findings if options.evidence else ():
            print(f"{'':19}{each.evidence[0]}")
        if clean != "held":
            print(f"{name:8} ON THE CLEAN MODEL: {clean}")
            for each in alarms:
                print(f"{'':19}{each.invariant.name}: {each.evidence[0]}")
    counts = ", ".join(f"{verdicts[each]} {each}" for each in ("violated", "undecided", "held"))
    print(f"With the bug: {counts}. On the clean model: {false_alarms} not held.")
    return 1 if false_alarms else 0


if __name__ == "__main__":
    sys.exit(main())
