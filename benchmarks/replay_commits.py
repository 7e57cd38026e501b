"""Runs ``wavetank check --base`` on the last commits of a repository, as on pull requests.

    python benchmarks/replay_commits.py CLONE [--commits 50] [--at REF] [--revert] -- PATH [FLAGS]

Prints the exit code, the CPU time (with helm and kustomize) and the new findings of each commit on
the first-parent line. ``--revert`` checks the reversal of each commit. CLONE is not changed.
"""

import argparse
import json
import os
import statistics
import subprocess
import sys
import tempfile
from collections import Counter


def git(folder: str, *arguments: str) -> str:
    return subprocess.check_output(("git", "-C", folder, *arguments), text=True).strip()


def check(folder: str, arguments: list[str]) -> tuple[int, float, list[str]]:
    """Return the exit code, the CPU time, and the lines that explain the result."""
    flags = ("--base", "HEAD", "--format", "json", "--no-save", "--jobs", "1")
    command = (sys.executable, "-m", "wavetank", "check", *arguments, *flags)
    began = sum(os.times()[2:4])
    done = subprocess.run(command, cwd=folder, capture_output=True, text=True, check=False)
    seconds = sum(os.times()[2:4]) - began
    if not done.stdout:
        return done.returncode, seconds, done.stderr.splitlines()[-3:]
    data = json.loads(done.stdout)
    change = data["change"]
    lines = [
        ", ".join(f"{len(change[k])} {k}" for k in ("added", "edited", "removed", "simulated"))
    ]
    findings = (each for each in data["causes"] if each["severity"] != "note")
    lines += (f"{each['severity']} {each['id']}: {each['story'][0]}" for each in findings)
    lines += (f"counterexample: {each['evidence'][0]}" for each in data["counterexamples"])
    lines += (f"not read: {each['name']}: {each['reason']}" for each in change["unread"])
    lines += (f"not checked: {each['name']}: {each['reason']}" for each in change["excluded"])
    return done.returncode, seconds, lines


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("clone")
    parser.add_argument("--commits", type=int, default=50)
    parser.add_argument("--at", default="HEAD", help="the newest commit")
    parser.add_argument("--touching", default=".", help="only commits that change this path")
    parser.add_argument("--revert", action="store_true")
    parser.add_argument("arguments", nargs="+", help="for wavetank check")
    options = parser.parse_args()
    flags = ("--first-parent", "--min-parents=1", f"-{options.commits}", "--format=%H %s")
    log = git(options.clone, "log", *flags, options.at, "--", options.touching)
    codes, times = Counter[int](), []
    with tempfile.TemporaryDirectory() as folder:
        git(".", "clone", "--quiet", "--shared", "--no-checkout", options.clone, folder)
        # Flux and Argo CD sources are recognized by the repository's own URL.
        url = git(options.clone, "config", "--default", options.clone, "remote.origin.url")
        git(folder, "remote", "set-url", "origin", url)
        for commit, _, subject in (line.partition(" ") for line in log.splitlines()):
            old, new = (commit, f"{commit}^") if options.revert else (f"{commit}^", commit)
            git(folder, "checkout", "--quiet", "--force", "--detach", new)
            git(folder, "reset", "--quiet", "--soft", old)
            code, seconds, lines = check(folder, options.arguments)
            heading = f"{commit[:8]} exit {code} {seconds:5.1f} s  {subject[:70]}"
            print(heading, *lines, sep="\n    ", flush=True)
            codes[code] += 1
            times.append(seconds)
    counts = ", ".join(f"exit {code}: {number}" for code, number in sorted(codes.items()))
    print(f"{counts}; median {statistics.median(times):.1f} CPU-s" if times else "no commits")


if __name__ == "__main__":
    main()
