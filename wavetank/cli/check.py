"""``wavetank check``: simulates rollouts, drains and failures against a user's manifests."""

from __future__ import annotations

import argparse
import json
import sys
from collections.abc import Callable, Iterator, Mapping, Sequence
from pathlib import Path
from typing import Any

from attrs import evolve

from wavetank.checks.findings import ManifestFinding, Severity, describe_similar
from wavetank.checks.formats import format_junit, format_sarif
from wavetank.checks.hunt_options import HuntOptions
from wavetank.checks.linters import HARMLESS, confirmed_linter_checks, linter_verdicts
from wavetank.checks.runner import SECONDS_PER_POD, CheckResult, check
from wavetank.checks.small_cluster import estimate_pods
from wavetank.cli.html_report import add_html_option, html_path_of, write_html_report
from wavetank.cli.options import (
    add_alias,
    add_extension_option,
    add_format_option,
    add_limit_options,
    add_namespace_option,
    add_restriction_options,
    add_save_options,
    add_seed_option,
    budget_of,
    format_skipped,
    restrictions_of,
    trace_folder_of,
    warn_if_unsaved,
)
from wavetank.cli.terminal import print_detail, print_line, print_result, progress
from wavetank.extensions import load_extensions
from wavetank.invariants.invariant import Kind
from wavetank.invariants.plurals import format_count
from wavetank.inventory.configuration import describe_unsimulated_kinds
from wavetank.inventory.kinds import describe_unchecked_input
from wavetank.inventory.nodes import describe_generated_nodes
from wavetank.inventory.workloads import kind_and_key_of
from wavetank.report.terminal import format_counterexample, replay_command
from wavetank.support.errors import did_you_mean
from wavetank.traces.saving import SaveResult, save_traces
from wavetank.traces.trace import Trace
from wavetank.variants.restrictions import fault_limits

EPILOG = """\
examples:
  wavetank check examples/port
  wavetank check k8s/ nodes.yaml --timeout 2m
  helm template . | wavetank check - --format sarif > wavetank.sarif
  wavetank check k8s/ --with slo.py --start-converged --faults none --user-operations rollout
  wavetank check k8s/ --strict --accept 'service-selects-no-pods=Service prod/vault-active'

exit codes: 0 no problem found (warnings are allowed), 1 problem found, 2 bad input,
3 undecided (time limit reached, kinds that are not modelled, too many pods, or nothing to check)
"""

DEFAULT_TIMEOUT = "20s"

_VERDICT_LABELS = {HARMLESS: "no failure in the simulations"}
"""Text for linter verdicts whose JSON value is kept for compatibility."""


def add_to(commands: Any) -> None:
    """Register the subcommand and its options."""
    parser = commands.add_parser(
        "check",
        epilog=EPILOG,
        formatter_class=argparse.RawDescriptionHelpFormatter,
    )
    add = parser.add_argument
    add("paths", nargs="+", metavar="PATH", help="Manifest files, directories, or - for stdin")
    add_limit_options(parser, DEFAULT_TIMEOUT)
    add_seed_option(parser)
    add_extension_option(parser)
    add_format_option(parser, *FORMATS)
    add_save_options(parser)
    add_html_option(parser)
    add_restriction_options(parser)
    add_alias(parser, "--warm-up", type=int)
    add(
        "--linters",
        action="store_true",
        help="Show which kube-linter, kube-score and Polaris checks the simulation confirms",
    )
    add("--strict", action="store_true", help="Exit with status 1 on warnings too")
    add(
        "--accept",
        action="append",
        default=[],
        metavar="ID[=OBJECT]",
        help="Suppress findings with this id, for all objects or for one (repeatable)",
    )
    add_namespace_option(parser)
    parser.set_defaults(run=run)


def run(options: argparse.Namespace) -> int:
    """Check the manifests, print the findings and save their traces. Static findings count too."""
    conditions = HuntOptions(
        wishes=options.max_user_operations,
        warm_up=options.warm_up,
        restrictions=restrictions_of(options),
    )
    load_extensions(options.extensions)
    folder, html = trace_folder_of(options), html_path_of(options)
    with progress("check") as on_progress:
        checked = check(
            options.paths,
            budget=budget_of(options, DEFAULT_TIMEOUT),
            seed=options.seed,
            conditions=conditions,
            on_progress=on_progress,
        )
    for accepted in options.accept:
        checked = _apply_accept(checked, accepted)
    kept = save_traces((*reproductions_of(checked), *checked.result.traces), folder)
    if options.format == "text":
        for name, verdict in _linter_verdicts(checked).items() if options.linters else ():
            print_line(f"{name}: {_VERDICT_LABELS.get(verdict, verdict)}")
        _print_report(checked, kept)
    else:
        print(FORMATS[options.format](checked, kept))
    warn_if_unsaved(kept)
    if html is not None:
        summary = [_format_summary(checked)]
        write_html_report(html, "check", summary, checked.result.traces, checked.causes)
    if checked.problems or (options.strict and checked.warnings):
        return 1
    if checked.result.interrupted:
        return 130
    return 3 if checked.is_undecided else 0


def _apply_accept(checked: CheckResult, accepted: str) -> CheckResult:
    """Remove the findings that an ``--accept`` value matches, and print how many it matched."""
    name, _, object_name = accepted.partition("=")
    same_name = [
        cause for cause in checked.causes if cause.type.is_called(name) and not cause.undecided
    ]
    matched = [cause for cause in same_name if object_name in ("", cause.about)]
    candidates = (
        f"{cause.type.id}={cause.about}" if object_name else cause.type.id
        for cause in checked.causes
    )
    hint = "" if matched else did_you_mean(accepted, candidates)
    print(f"--accept {accepted!r}: {format_count(len(matched), 'finding')}{hint}", file=sys.stderr)
    return evolve(checked, causes=tuple(cause for cause in checked.causes if cause not in matched))


SEPARATELY_SIMULATED_KINDS = (
    *("Ingress", "ServiceAccount", "PersistentVolumeClaim", "PriorityClass", "RuntimeClass"),
    *("MutatingWebhookConfiguration", "ValidatingWebhookConfiguration"),
)
"""Kinds that have dedicated simulations, although a hunt may only store them."""

MAX_PRINTED_WARNINGS = 3
"""Maximum number of warnings printed per name and fix. Problems use :data:`MAX_LISTED_FINDINGS`."""

MAX_LISTED_FINDINGS = 20
"""Maximum number of omitted findings whose objects are listed by name."""


def reproductions_of(checked: CheckResult) -> tuple[Trace, ...]:
    """Return the distinct traces that reproduce a finding, in order."""
    return tuple(dict.fromkeys(c.shown for c in checked.causes if c.shown is not None))


def _linter_verdicts(checked: CheckResult) -> dict[str, str]:
    is_whole = not checked.not_hunted and not any(cause.undecided for cause in checked.causes)
    return linter_verdicts((c for c in checked.causes if not c.undecided), is_whole=is_whole)


def _print_report(checked: CheckResult, kept: SaveResult) -> None:
    result, config = checked.result, checked.config
    traces = (*reproductions_of(checked), *result.traces)
    saved = dict(zip(traces, kept.paths, strict=True))
    for line in format_skipped(checked.manifests, SEPARATELY_SIMULATED_KINDS):
        print_line(line)
    if checked.made_up and not describe_unchecked_input(checked.manifests):
        print_line(describe_generated_nodes(config.nodes))
    for group in group_causes(checked.causes):
        _print_causes(group, saved)
    for trace in result.traces:
        print_line()
        print_line(
            f"{trace.invariant} in {format_count(len(trace.actions), 'step')}:", style="bold"
        )
        for line in format_counterexample(trace):
            print_line(line)
        _print_saved_trace(trace, saved[trace])
    if checked.not_hunted:
        print_line(f"\n{checked.not_hunted}")
    else:
        _print_coverage(checked)
    if checked.unseen:
        print_line(describe_unsimulated_kinds(checked.unseen))
    if checked.causes or result.traces:
        print_line()
    print_result(_format_summary(checked))


def group_causes(causes: Sequence[ManifestFinding]) -> Iterator[list[ManifestFinding]]:
    """Group findings by name and severity, in order of first appearance."""
    groups: dict[tuple[str, Severity], list[ManifestFinding]] = {}
    for cause in causes:
        groups.setdefault((cause.name, cause.weight), []).append(cause)
    yield from groups.values()


def _print_causes(causes: Sequence[ManifestFinding], saved: Mapping[Trace, Path | None]) -> None:
    """Print findings of one name: for each fix, the affected objects and one reproduction."""
    print_line()
    print_line(_format_headline(causes[0]), style="bold")
    limit = MAX_PRINTED_WARNINGS if causes[0].weight is Severity.WARNING else MAX_LISTED_FINDINGS
    for suggestion in dict.fromkeys(cause.suggestion for cause in causes):
        same_fix = [cause for cause in causes if cause.suggestion == suggestion]
        for line in (line for cause in same_fix[:limit] for line in cause.story):
            print_line(f"  {line}")
        omitted = [cause.about or cause.story[0] for cause in same_fix[limit:]]
        for line in describe_similar(omitted, MAX_LISTED_FINDINGS):
            print_line(f"  {line}")
        print_line(f"  fix: {suggestion}")
        first = next((cause for cause in same_fix if cause.shown is not None), same_fix[0])
        if first.shown is not None:
            print_line("  steps to reproduce (no random faults):")
            for line in first.happened:
                print_line(f"    {line}")
            _print_saved_trace(first.shown, saved[first.shown])


def _print_saved_trace(trace: Trace, path: Path | None) -> None:
    if path is not None:
        print_line(f"  saved: {path}")
        print_line(f"  replay it: {replay_command(trace, path)}")


def _format_headline(cause: ManifestFinding) -> str:
    label = "error" if cause.weight is Severity.WRONG else cause.weight.value
    return f"{label}: {cause.type.headline} [{cause.type.id}]"


def _print_coverage(checked: CheckResult) -> None:
    result, config, days = checked.result, checked.config, checked.days
    invariants = [inv for inv in result.invariants if inv.kind is not Kind.SOMETIMES]
    faults = ", ".join(f"{name}={n}" for name, n in fault_limits(config).items())
    faults = faults or "none"
    if days.possible:
        print_detail(f"simulated without random faults, one at a time: {days}")
    else:
        why = (
            "the manifests have nothing to roll out or drain"
            if days.is_at_rest
            else "the cluster did not converge"
        )
        print_line(f"\nno rollout or drain was simulated: {why}")
    if days.parts:
        seconds = round(SECONDS_PER_POD * estimate_pods(config)) + 1
        print_line(
            f"this large cluster was simulated in parts, one per workload type ({days.parts:,}); "
            f"to check capacity after a drain or a zone loss, use --timeout {seconds}s"
        )
    print_detail(
        f"fault injection: {format_count(len(config.objects), 'object')}, "
        f"{format_count(len(config.nodes), 'node')}, "
        f"{format_count(len(invariants), 'invariant')}; maximum faults per run: {faults}"
    )
    if result.unreached:
        print_detail(f"{format_count(len(result.unreached), 'coverage target')} not reached:")
        docs = {inv.name: inv.doc.partition("\n\n")[0] for inv in result.invariants}
        for name in result.unreached:
            print_detail(f"  {' '.join(docs[name].split())} [{name}]")


def _format_summary(checked: CheckResult) -> str:
    """Return the summary line: the findings and the number of runs."""
    result = checked.result
    open_questions = sum(cause.undecided for cause in checked.causes) + len(result.traces)
    if checked.problems:
        found = format_count(checked.problems, "problem")
    elif open_questions:
        found = (
            f"undecided, {format_count(open_questions, 'inconclusive result')}: no problem found"
        )
    elif checked.is_undecided:
        found = "undecided, the check is incomplete: no problem found"
    else:
        found = "no problem found"
    suffix = ", interrupted" if result.interrupted else ""
    if checked.warnings:
        found += f" and {format_count(checked.warnings, 'warning')}"
    if not result.episodes:
        # Do not claim "no problem found" when no hunt ran.
        found = found.removesuffix(": no problem found")
        done = (
            f"simulated {checked.days}, no fault injection"
            if checked.days.tried
            else "nothing was simulated"
        )
        return f"{found}; {done}, seed {result.seed}{suffix}"
    return (
        f"{found} in {format_count(result.episodes, 'run')}, {format_count(result.steps, 'step')}, "
        f"{result.seconds:.1f} s, seed {result.seed}{suffix}"
    )


def _format_json(checked: CheckResult, kept: SaveResult) -> str:
    result, manifests = checked.result, checked.manifests
    saved: dict[Trace | None, str] = {
        trace: str(path)
        for trace, path in zip(reproductions_of(checked), kept.paths, strict=False)
        if path
    }
    places = {
        kind_and_key_of(obj): {"file": place.file, "line": place.line}
        for obj, place in zip(manifests.objects, manifests.places, strict=True)
    }
    data: dict[str, Any] = {
        "paths": list(checked.paths),
        "seed": result.seed,
        "runs": result.episodes,
        "steps": result.steps,
        "seconds": round(result.seconds, 3),
        "interrupted": result.interrupted,
        "not_run": list(checked.unseen),
        "not_looked_at": format_skipped(manifests, SEPARATELY_SIMULATED_KINDS),
        "not_hunted": checked.not_hunted,
        "made_up_nodes": checked.made_up,
        "tried": [plan.sentence() for plan in checked.days.tried],
        "causes": [
            {
                "id": cause.type.id,
                "headline": cause.type.headline,
                "name": cause.name,
                "story": list(cause.story),
                "suggestion": cause.suggestion,
                "weight": cause.weight.value,
                "undecided": cause.undecided,
                "about": cause.about,
                "linted_as": list(confirmed_linter_checks(cause)),
                "shown_by": list(cause.happened),
                "trace": saved.get(cause.shown),
                **places.get(cause.about, {}),
            }
            for cause in checked.causes
        ],
        "counterexamples": [
            {
                "invariant": trace.invariant,
                "verdict": trace.verdict,
                "evidence": list(trace.evidence),
                "story": [action.sentence() for action in trace.actions],
            }
            for trace in result.traces
        ],
        "linters": _linter_verdicts(checked),
        "saved": [str(path) for path in kept.saved],
    }
    return json.dumps(data, indent=2)


FORMATS: dict[str, Callable[[CheckResult, SaveResult], str]] = {
    "json": _format_json,
    "sarif": lambda checked, kept: format_sarif(checked),
    "junit": lambda checked, kept: format_junit(checked),
}
"""Machine-readable output formats, by name."""
