"""Scores the search: how many generated claims that the sampler refutes does a default test pass?

    python -m benchmarks.oracle --first-seed 10000 --claims 150 --cpu-limit 3600
    python -m benchmarks.oracle --control-planes --first-seed 1000 --claims 100 --cpu-limit 3600

The cache keeps the sampler's claims by seed, and the tests' verdicts by the product's source. So a
run resumes after an interrupt or its CPU limit, and a changed search costs only its own tests. Each
wrong pass is printed with its manifest, claim and witness, and saved as a pytest file in the cache.
The exit code is 1 if a test did not refute its claim.
"""

import argparse
import hashlib
import json
import os
import sys
import tempfile
from collections import Counter, defaultdict
from collections.abc import Callable
from dataclasses import asdict
from itertools import count, islice
from pathlib import Path
from time import process_time
from typing import NamedTuple

os.environ.pop("CI", None)  # Hypothesis chooses its profile on import

from benchmarks.oracle import applications, control_plane_claims, control_planes
from benchmarks.oracle.claims import SAMPLES, Claim, find_claims, manifest_text, write_test
from benchmarks.oracle.misses import explain_miss
from benchmarks.oracle.sampler import Sample
from benchmarks.oracle.scripts import Script
from benchmarks.oracle.verdicts import OTHER, PASSED, REFUTED, UNDECIDED, default_verdict

HERE = Path(__file__).resolve().parent
OUTDATED = "outdated"
"""The outcome of a pass if the witness does not violate the claim in the present model."""


class Subject(NamedTuple):
    """What the claims are about: applications, or control planes."""

    generate: Callable
    find_claims: Callable
    explain_miss: Callable
    witness_class: type


APPLICATIONS = Subject(applications.generate, find_claims, explain_miss, Sample)
CONTROL_PLANES = Subject(
    control_planes.generate,
    control_plane_claims.find_claims,
    control_plane_claims.explain_miss,
    Script,
)


class Cache:
    """Values by key, in a file to which each is appended as soon as it is known."""

    def __init__(self, path):
        self._path, self.values = path, {}
        text = path.read_text() if path.exists() else ""
        whole_lines = text[: text.rfind("\n") + 1]
        if whole_lines != text:
            path.write_text(whole_lines)
        self.values.update(map(json.loads, whole_lines.splitlines()))

    def put(self, key, value):
        line = json.dumps([key, value])
        with self._path.open("a") as file:
            file.write(line + "\n")
        self.values[key] = json.loads(line)[1]


def digest(parts):
    return hashlib.sha256("\0".join(parts).encode()).hexdigest()[:12]


def product_digest():
    folders = (HERE.parents[1] / name for name in ("wavetank", "model", "invariants"))
    return digest(path.read_text() for each in folders for path in sorted(each.rglob("*.py")))


def sampled_claims(args, cache):
    """Yield each application and claim, until the sampler would begin after the CPU limit."""
    for seed in args.seeds or count(args.first_seed):
        application = args.subject.generate(seed)
        if application.disturbances > args.disturbances:
            continue
        key = f"{seed} {args.samples} {digest([repr(application)])}"
        if key not in cache.values:
            if process_time() > args.cpu_limit:
                return
            began = process_time()
            claims = list(map(asdict, args.subject.find_claims(application, args.samples)))
            cache.put(key, {"claims": claims, "cpu_seconds": round(process_time() - began, 2)})
        for fields in cache.values[key]["claims"]:
            yield application, Claim.from_json(fields, args.subject.witness_class)


def judge(application, claim, args):
    began = process_time()
    outcome, message = default_verdict(application, claim, args.test_limit, **args.options)
    result = {"outcome": outcome, "message": message}
    result["cpu_seconds"] = round(process_time() - began, 2)
    if outcome == PASSED:
        miss = args.subject.explain_miss(application, claim)
        result |= {"needs": miss[0], "witness": miss[1]} if miss else {"outcome": OUTDATED}
    return result


def print_miss(application, claim, result, folder):
    path = write_test(application, claim.source, folder)
    print(f"  needs: {', '.join(result['needs'])}")
    print(f"  worst: {claim.worst}; samples that violate it: {claim.violations}")
    print(f"  test: {path}\n  options: {application.options}\n  claim:\n{claim.source}")
    print("  witness:", *result["witness"], sep="\n    ")
    print("  manifest:", *manifest_text(application).splitlines(), sep="\n    ")


def print_summary(results):
    outcomes = Counter(each["outcome"] for each in results.values())
    decided = outcomes[PASSED] + outcomes[REFUTED]
    share = f" ({outcomes[PASSED] / decided:.1%})" if decided else ""
    print(f"\nwrong passes: {outcomes[PASSED]} of {decided} decided claims{share}")
    for outcome in (REFUTED, PASSED, UNDECIDED, OTHER, OUTDATED):
        if seconds := [e["cpu_seconds"] for e in results.values() if e["outcome"] == outcome]:
            print(f"{outcome}: {len(seconds)}, {sum(seconds) / len(seconds):.1f} CPU-s per test")
    by_need = defaultdict(list)
    for name, result in results.items():
        for need in result.get("needs", ()):
            by_need[need].append(name)
    for need, names in sorted(by_need.items(), key=lambda each: -len(each[1])):
        print(f"  {len(names)} with {need}: {', '.join(names)}")


def parse_arguments(arguments):
    parser = argparse.ArgumentParser(
        description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter
    )
    add = parser.add_argument
    add(
        "--control-planes",
        dest="subject",
        action="store_const",
        const=CONTROL_PLANES,
        default=APPLICATIONS,
        help="generate control planes and procedures, and not applications",
    )
    add("--first-seed", type=int, default=0)
    add("--seeds", type=int, nargs="+", help="only these seeds")
    add("--claims", type=int, default=300, help="stop after this many claims")
    add("--disturbances", type=int, choices=(1, 2, 3), default=3, help="skip seeds that allow more")
    add("--samples", type=int, default=SAMPLES, help="runs of an application; scales a brute force")
    add("--cpu-limit", type=float, default=600, help="begin nothing new after these seconds")
    add("--test-limit", type=float, default=300, help="CPU-seconds until a test is undecided")
    add("--options", type=json.loads, default={}, help='weaken the tests: {"vary": []}')
    add("--cache", type=Path, default=Path(tempfile.gettempdir()) / "wavetank-oracle")
    return parser.parse_args(arguments)


def main(arguments=None):
    args = parse_arguments(arguments)
    args.cache.mkdir(parents=True, exist_ok=True)
    search = digest([product_digest(), json.dumps(args.options)])
    claims, verdicts = Cache(args.cache / "claims.jsonl"), Cache(args.cache / f"{search}.jsonl")
    results = {}
    try:
        for application, claim in islice(sampled_claims(args, claims), args.claims):
            key = digest([repr(application), claim.source])
            known = verdicts.values.get(key)
            if not known or (
                known["outcome"] == UNDECIDED and known["cpu_seconds"] < args.test_limit
            ):
                if process_time() > args.cpu_limit:
                    break
                verdicts.put(key, judge(application, claim, args))
            name = f"{application.seed}-{claim.measure.replace(' ', '-')}"
            results[name] = result = verdicts.values[key]
            line = "{outcome}, {cpu_seconds} CPU-s {message}".format(**result).strip()
            print(f"seed {application.seed}, {application.title}, {claim.measure}: {line}")
            if result["outcome"] == PASSED:
                print_miss(application, claim, result, args.cache / f"seed-{name}")
            sys.stdout.flush()
    except KeyboardInterrupt:
        print("interrupted; the same command resumes")
    print_summary(results)
    print(f"this run took {process_time():.0f} CPU-s")
    return int(any(each["outcome"] != REFUTED for each in results.values()))


if __name__ == "__main__":
    sys.exit(main())
