"""``wavetank hunt --real``: plays scenarios against real controllers and the real scheduler."""

from __future__ import annotations

import argparse
import json
import time
from collections.abc import Callable, Iterator
from pathlib import Path
from typing import TYPE_CHECKING, Any

from wavetank.cli.counterexamples import print_counterexample
from wavetank.cli.options import reject_unsupported_options, trace_folder_of, warn
from wavetank.cli.terminal import logged_status_line, print_line, print_result
from wavetank.core.support.errors import BadInput, did_you_mean, truncate_name
from wavetank.core.support.extras import require_package
from wavetank.core.traces.saving import ProvisionalTraces, save_traces
from wavetank.core.variants.restrictions import parse_names
from wavetank.invariants.plurals import format_count
from wavetank.search.hunts.request import HuntRequest

if TYPE_CHECKING:
    from wavetank.programs.kubernetes.findings import RealFinding
    from wavetank.programs.kubernetes.hunt import RealHuntRequest, TrialStats
    from wavetank.search.hunts.parallel import TaskPool

_UNSUPPORTED_OPTIONS = (
    *("defect", "variant", "plain", "samples", "driver", "corpus", "html", "refine", "no_hints"),
    *("coverage", "operator", "script", "tour", "steps", "budget", "patience", "controllers"),
)
_MANIFEST_ONLY_OPTIONS = ("faults", "start_converged", "user_operations", "max_user_operations")


def add_real_hunt_options(parser: argparse.ArgumentParser) -> None:
    """Add the options of a hunt of real binaries."""
    add = parser.add_argument_group("real Kubernetes").add_argument
    add(
        "--real",
        action="append",
        metavar="DIR",
        help="Hunt bugs in the kube-controller-manager and kube-scheduler in this folder; given "
        "twice, also report where the two releases end differently (default limit: the seed "
        "corpus, and a new scenario for every four seeds)",
    )
    add(
        "--components",
        metavar="NAME,...",
        help="With --real, test only these components, such as job-controller or scheduler",
    )


def hunt_real_components(
    options: argparse.Namespace,
    words: dict[str, Any],
    workers: Callable[[], tuple[TaskPool | None, int]],
) -> int:
    """Run the hunt that ``words`` describe, print each finding as it comes, and save its trace."""
    require_package("--real", "h11")
    from wavetank.programs.kubernetes.hunt import run_real_hunt

    folder, began = trace_folder_of(options), time.monotonic()
    hunt, request = _build_real_hunt(options, words)
    paths: dict[Any, Path | None] = {}
    early_saves = ProvisionalTraces(folder)
    has_warned = False
    with logged_status_line(f"Kubernetes {_format_release_versions(hunt)}: starting") as show:

        def on_tally(tally: TrialStats) -> None:
            nonlocal has_warned
            if tally.why_real_time and not has_warned:
                has_warned = True
                warn(f"the programs run in real time: {tally.why_real_time}")
            for cause, finding in tally.findings.items():
                if cause not in paths:
                    (paths[cause],) = save_traces((finding.trace,), folder).paths
                    if options.format != "json":
                        print_counterexample(
                            finding.trace, paths[cause], _format_finding_notes(finding)
                        )
            found = format_count(len(tally.findings), "finding")
            show(
                f"Kubernetes {_format_release_versions(hunt)}: "
                f"{format_count(tally.judged, 'run')}, {found}"
            )

        tally = run_real_hunt(hunt, *workers(), on_tally, early_saves.save)
    if not tally.is_interrupted:
        early_saves.give_way_to([each.trace for each in tally.findings.values()])
    invariants = len(hunt.checker(request).invariants)
    if options.format == "json":
        print(json.dumps(_to_json(hunt, tally, paths, invariants), indent=2))
    else:
        for line in _format_summary(hunt, tally, invariants):
            print_line(line)
        runs, seconds = format_count(tally.judged, "run"), time.monotonic() - began
        found = format_count(len(tally.findings), "finding")
        print_result(
            f"Kubernetes {_format_release_versions(hunt)}: {found} "
            f"in {runs}, {seconds:.0f} s, seed {options.seed}"
        )
    if tally.findings or tally.is_interrupted:
        return 1 if tally.findings else 130
    return 3 if tally.undecided or tally.alarms or request.left_out or not tally.judged else 0


def _build_real_hunt(
    options: argparse.Namespace, words: dict[str, Any]
) -> tuple[RealHuntRequest, HuntRequest]:
    from wavetank.programs.kubernetes.cluster import replaceable_components, why_cannot_be_real
    from wavetank.programs.kubernetes.hunt import RealHuntRequest
    from wavetank.programs.kubernetes.invariants import is_always_checked
    from wavetank.programs.kubernetes.programs import PROGRAMS
    from wavetank.programs.kubernetes.releases import contains_release, find_release
    from wavetank.programs.kubernetes.trials import seeds_round_robin_by_subject

    reject_unsupported_options(options, "--real", _UNSUPPORTED_OPTIONS)
    folders = [*options.real, *filter(contains_release, words["manifests"])]
    words = words | {"manifests": tuple(each for each in words["manifests"] if each not in folders)}
    if len(folders) > 2:
        raise BadInput("--real: expected one folder, or two to compare")
    if words["model"] not in (None, "kube") or "-" in words["manifests"]:
        raise BadInput("--real needs the kube model, and manifests in files")
    if not words["manifests"]:
        reject_unsupported_options(options, "--real without manifests", _MANIFEST_ONLY_OPTIONS)
        if words["settings"]:
            raise BadInput(f"--real: the setting {words['settings'][0]} needs manifests")
    releases = tuple(map(find_release, folders))
    words["model"] = "kube"
    request = HuntRequest.of(**words)
    has_manifests = bool(request.manifests)
    known = replaceable_components(request.model, request.config) if has_manifests else [*PROGRAMS]
    components = tuple(parse_names(options.components or ""))
    for name in (each for each in components if each not in known):
        if has_manifests and (why := why_cannot_be_real(name, request.model.start(request.config))):
            raise BadInput(f"--components: {name} cannot be real in this cluster: {why}")
        raise BadInput(
            f"--components: no real program can stand in for {truncate_name(name)!r}"
            f"{did_you_mean(name, known)}; choose from: {', '.join(known)}"
        )
    if not has_manifests and not seeds_round_robin_by_subject(*components):
        raise BadInput(
            f"--components: no seed is about {components[0]}; give manifests that use it"
        )
    for remark in request.left_out:
        warn(remark)
    limits = options.timeout, options.runs, options.findings
    hunt = RealHuntRequest(releases, words, tuple(options.extensions), components, *limits)
    if request.invariant and all(map(is_always_checked, hunt.checker(request).invariants)):
        raise BadInput(
            f"--invariant {request.invariant} cannot judge a real program; name a guarantee "
            "about a controller or the scheduler (`wavetank invariants` lists them)"
        )
    return hunt, request


def _format_release_versions(hunt: RealHuntRequest) -> str:
    return " and ".join(each.version for each in hunt.releases)


def _format_finding_notes(finding: RealFinding) -> Iterator[str]:
    from wavetank.core.defects.bank import defect_named
    from wavetank.programs.kubernetes.findings import REPEATS

    cause = finding.cause
    counts = ((cause.release, finding.repeats), *finding.elsewhere)
    yield "Repeats: " + "; ".join(f"{n} of {REPEATS} runs on {version}" for version, n in counts)
    if cause.bug:
        yield f"Known bug {cause.bug}: {defect_named(cause.bug).title}"
    yield f"Scenario: {'; '.join(finding.trial.scenario.script) or 'no disturbance'}"


def _format_summary(hunt: RealHuntRequest, tally: TrialStats, invariants: int) -> Iterator[str]:
    from wavetank.programs.kubernetes.trials import seeds_round_robin_by_subject

    if not tally.judged:
        yield "Nothing was checked: no run with a request from a real component could be judged."
    elif not tally.alarms:
        yield f"{format_count(invariants, 'invariant')} held in every run that was judged."
    for cause, finding in tally.findings.items():
        bug = f", known bug {cause.bug}" if cause.bug else ""
        where = f"{', '.join(finding.trial.components)} {cause.release}"
        yield f"{cause.invariant} ({where}{bug}): in {format_count(tally.alarms[cause], 'run')}"
    for cause, times in tally.unrepeated.items():
        runs = format_count(times, "run")
        yield f"Undecided: {cause.invariant} was violated in {runs}, but that did not repeat."
    for reason, times in tally.undecided.items():
        yield f"Undecided in {format_count(times, 'run')}: {reason}"
    new = format_count(tally.new, "new scenario")
    if hunt.words["manifests"]:
        yield f"Covered: {new}."
    else:
        seeds = len(seeds_round_robin_by_subject(*hunt.components))
        yield f"Covered: {tally.seeds:,} of {seeds:,} seeds, and {new}."
    for name, runs_of in sorted(tally.runs.items()):
        requests = format_count(tally.requests[name], "request")
        yield f"  {name}: {format_count(runs_of, 'run')}, {requests}"
    if tally.passed_over:
        yield f"Not played: {format_count(tally.passed_over, 'seed')} without a real component."
    if tally.silent:
        yield f"Not counted: {format_count(tally.silent, 'run')} without a real request."


def _to_json(
    hunt: RealHuntRequest, tally: TrialStats, paths: dict[Any, Path | None], invariants: int
) -> dict[str, Any]:
    from wavetank.programs.kubernetes.findings import REPEATS

    return {
        "releases": [each.version for each in hunt.releases],
        "seed": hunt.words["seed"],
        "invariants": invariants,
        "runs": tally.judged,
        "seeds": tally.seeds,
        "new_scenarios": tally.new,
        "runs_without_requests": tally.silent,
        "components": {
            name: {"runs": runs, "requests": tally.requests[name]}
            for name, runs in sorted(tally.runs.items())
        },
        "real_time": tally.why_real_time or None,
        "interrupted": tally.is_interrupted,
        "undecided": dict(tally.undecided),
        "not_repeated": [
            {"invariant": c.invariant, "runs": n} for c, n in tally.unrepeated.items()
        ],
        "counterexamples": [
            {
                "invariant": cause.invariant,
                "release": cause.release,
                "known_bug": cause.bug or None,
                "components": list(finding.trial.components),
                "evidence": list(finding.trace.evidence),
                "scenario": list(finding.trial.scenario.script),
                "runs": tally.alarms[cause],
                "repeats": dict(((cause.release, finding.repeats), *finding.elsewhere)),
                "tries": REPEATS,
                "saved": paths[cause] and str(paths[cause]),
            }
            for cause, finding in tally.findings.items()
        ],
    }
