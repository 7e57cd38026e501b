"""Play trials against real binaries, and list every alarm, without repeating or shrinking it.

    real_trials.py DIR seeds [PATTERN] [--part I/N]   the seed corpus, or the subjects that match
    real_trials.py DIR new FIRST COUNT [PATTERN]      new trials, each from its own random seed
    real_trials.py DIR story NAME...                  print what happens in `seed:17` or `new:4001`

`seeds` plays each seed in its varied cluster (`seed:17:0`). `--form` selects its plain cluster
(`seed:17`) or its branches (`seed:17:1` and up) instead, and `all` plays varied and branches.
`--only '*/*'` selects the seeds of `seeds/written/`, whose names are FILE/NAME.

Each alarm is one line of JSON. Its `trial` is a NAME that stays valid when the corpus changes. The
last line has the number of runs, and their rate for each minute of CPU time, with the programs'.
"""

from __future__ import annotations

import argparse
import json
import os
import re
from collections import Counter
from collections.abc import Iterator
from pathlib import Path
from random import Random

from wavetank.core.models import model_named
from wavetank.model.cluster.observed import ApiEvent
from wavetank.programs.kubernetes.component import CannotJudge, LacksFeature
from wavetank.programs.kubernetes.invariants import known_bug_of, real_component_checker
from wavetank.programs.kubernetes.releases import find_release
from wavetank.programs.kubernetes.run import RealRun
from wavetank.programs.kubernetes.trials import (
    Trial,
    new_trial_from_seeds,
    run_trial,
    subject_of,
    trial_from_scenario,
)
from wavetank.search.generation.devices import REAL_SUBJECTS
from wavetank.search.scenarios.seed_corpus import (
    seed_with_id,
    seeds_for_real_components,
    shipped_seeds,
)

KUBE = model_named("kube")


def trial_named(name: str) -> Trial | None:
    """Return the trial `seed:NUMBER_OR_ID[:FORM]` or `new:SEED[:SUBJECT]`, or one in JSON."""
    if name.startswith("{"):
        return Trial.from_json(name)
    source, number, *rest = name.split(":")
    if source == "seed":
        seed = (
            seeds_for_real_components()[int(number)] if number.isdecimal() else seed_with_id(number)
        )
        return trial_from_scenario(KUBE, [*seed.expanded()][int(rest[0])] if rest else seed)
    parents = [each for each in seeds_for_real_components() if subject_of(each) in rest]
    return new_trial_from_seeds(KUBE, Random(int(number)), parents or shipped_seeds())


def seed_names(form: str, pattern: str) -> Iterator[str]:
    """Yield the names of the corpus's trials in one form."""
    for number, seed in enumerate(seeds_for_real_components()):
        if not seed.matches(pattern):
            continue
        if form != "branches":
            yield f"seed:{number}" if form == "plain" else f"seed:{number}:0"
        if form in ("branches", "all"):
            yield from (f"seed:{number}:{at + 1}" for at in range(len(seed.branches)))


def story(run: RealRun) -> Iterator[str]:
    """Yield the writes of a run, and the steps that are not routine."""
    routine = ("catch_up", "send", "receive", "server_receives", "issue_request")
    state = KUBE.start(run.config)
    began = state.clock
    for action in run.actions:
        step = KUBE.step(state, action)
        state = step.state
        if action.kind() not in routine:
            yield f"{state.clock - began:5} {action.sentence()}"
        elif action.kind() == "issue_request":
            yield f"{state.clock - began:5} {action.sentence()} {vars_of(action)}"
        for seen in step.observed:
            is_failure = not getattr(getattr(seen, "response", None), "ok", True)
            if is_failure or (isinstance(seen, ApiEvent) and seen.kind != "Lease"):
                yield f"        {seen.sentence()}"


def vars_of(action: object) -> str:
    """Return as much of a request's body as $BODY_CHARACTERS asks for."""
    return str(getattr(action, "body", ""))[: int(os.environ.get("BODY_CHARACTERS", "0"))].strip()


def main() -> None:
    parser = argparse.ArgumentParser(usage=__doc__)
    parser.add_argument("folder")
    parser.add_argument("mode", choices=("seeds", "new", "story"))
    parser.add_argument("words", nargs="*")
    parser.add_argument("--form", choices=("varied", "plain", "branches", "all"), default="varied")
    parser.add_argument(
        "--only", default="*", help="shell pattern for a seed's name, id or subject"
    )
    parser.add_argument("--part", default="0/1")
    parser.add_argument("--stories", type=Path, help="folder for the story of each alarm")
    options = parser.parse_args()
    release, checker, words = (
        find_release(options.folder),
        real_component_checker(KUBE),
        options.words,
    )
    if options.mode == "seeds":
        names = list(seed_names(options.form, options.only))
    elif options.mode == "new":
        first, count, *words = words
        subject = "".join(f":{each}" for each in words if each in REAL_SUBJECTS)
        names = [f"new:{int(first) + number}{subject}" for number in range(int(count))]
    else:
        names, words = words, []
    part, parts = map(int, options.part.split("/"))
    counts, began = Counter[str](), sum(os.times()[:4])
    for name in names[part::parts]:
        trial = trial_named(name)
        about = [trial.subject, *trial.components] if trial else []
        if trial is None or not any(re.match("".join(words), each) for each in about):
            continue
        counts["runs"] += 1
        line = {"name": name, "subject": trial.subject, "real": trial.components}
        whole = {"trial": trial.to_json()}
        try:
            run = run_trial(trial, checker, release)
        except LacksFeature as error:
            counts.update({"runs": -1, f"skipped: {error}": 1})
            continue
        except CannotJudge as error:
            counts["undecided"] += 1
            print(json.dumps(line | {"undecided": str(error)} | whole), flush=True)
            continue
        if options.mode == "story":
            print(trial.to_json(), *story(run), sep="\n")
        counts["without requests"] += not run.requests
        if run.findings:
            bug = known_bug_of(run)
            counts["known bugs" if bug else "alarms"] += 1
            found = {"invariant": run.findings[0].invariant.name} | ({"bug": bug} if bug else {})
            evidence = {"evidence": run.findings[0].evidence}
            if options.stories and options.mode != "story":
                options.stories.mkdir(parents=True, exist_ok=True)
                (options.stories / f"{name}.txt").write_text("\n".join(story(run)) + "\n")
            print(json.dumps(line | found | evidence | whole), flush=True)
    seconds = sum(os.times()[:4]) - began
    rate = {"cpu_seconds": round(seconds), "per_cpu_minute": round(60 * counts["runs"] / seconds)}
    print(json.dumps({"release": release.version, **counts, **rate}))


if __name__ == "__main__":
    main()
