"""Compares the bundled recordings with ``recorded/known_differences.yaml``."""

import re
from pathlib import Path

import yaml
from attrs import evolve

from wavetank.selftest.conformance.kubernetes.recording import RequestSequence
from wavetank.selftest.conformance.suite import detect_suite

RECORDED = Path(__file__).with_name("recorded")
CAUSES = yaml.safe_load((RECORDED / "known_differences.yaml").read_text(encoding="utf-8"))

_LOCATION = re.compile(r"(.*?)(?:, (?:step|round|line) (\d+).*)?")


def listed_differences(recording):
    """Return the (case, step) of each difference that is listed for this recording."""
    return {
        (case, step)
        for cause in CAUSES
        for case, steps in cause["recordings"].get(recording, {}).items()
        for step in steps or [None]
    }


def replay(recording, every=1):
    """Replay each ``every``-th case. Return their names, and the differences by (case, step)."""
    path = RECORDED / f"{recording}.jsonl.gz"
    suite, names, found = detect_suite(path), set(), {}
    for case in list(suite.read(path))[::every]:
        if isinstance(case, RequestSequence):  # also compare the responses marked `differs`
            case = evolve(case, steps=tuple(evolve(each, differs=False) for each in case.steps))
        for result in suite.run(case):
            name, step = _LOCATION.fullmatch(result.location).groups()
            names.add(name)
            if not result.agrees:
                found[name, step and int(step)] = result.difference()
    return names, found


def unexpected_differences(recording, every=1):
    """Return a message for each difference that is new, and each listed one that is gone."""
    names, found = replay(recording, every)
    known = {each for each in listed_differences(recording) if every == 1 or each[0] in names}
    new = [f"new difference: {text}" for where, text in found.items() if where not in known]
    gone = sorted(known - found.keys(), key=str)
    return new + [f"{case}, {step}: listed, but no longer differs" for case, step in gone]
