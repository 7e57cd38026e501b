"""``wavetank hunt``: runs random simulations of a model until an invariant is violated."""

from __future__ import annotations

import argparse
import gc
import json
import sys
from collections import Counter
from math import inf
from pathlib import Path
from typing import TYPE_CHECKING, Any

from attrs import asdict, evolve

from wavetank.cli.counterexamples import harm_to_json, print_counterexample, print_harm
from wavetank.cli.html_report import add_html_option, html_path_of, write_html_report
from wavetank.cli.operator import hunt_operator
from wavetank.cli.operator_process import add_process_options, has_command, hunt_process
from wavetank.cli.options import (
    DEFAULT_TRACE_DIR,
    add_alias,
    add_extension_option,
    add_format_option,
    add_jobs_option,
    add_limit_options,
    add_model_option,
    add_namespace_option,
    add_refine_option,
    add_restriction_options,
    add_save_options,
    add_seed_option,
    budget_of,
    driver_name,
    positive_int,
    reject_options,
    restrictions_of,
    trace_folder_of,
    warn,
    warn_if_unsaved,
    warn_of_unused_extensions,
)
from wavetank.cli.options import MAX_JOBS as MAX_JOBS
from wavetank.cli.real_hunt import add_real_options, hunt_real
from wavetank.cli.terminal import (
    is_quiet,
    is_verbose,
    print_detail,
    print_line,
    print_result,
    progress,
    status,
)
from wavetank.cli.tour import TOUR_TRACES, run_tour
from wavetank.conditions.report import ConditionReport, format_components, format_gaps
from wavetank.drivers.corpus import read_corpus, write_corpus
from wavetank.explore.bounds import action_labels
from wavetank.extensions import load_extensions
from wavetank.hunts import DEFAULT_BUDGET, DRIVER_NAMES, WALK
from wavetank.hunts.coverage import ReachedConditions, report_coverage
from wavetank.hunts.harm import Harm, search_for_harm
from wavetank.hunts.hunt import HuntProgress, HuntResult
from wavetank.hunts.request import HuntRequest
from wavetank.invariants.invariant import Kind
from wavetank.invariants.plurals import format_count
from wavetank.invariants.renamed import invariant_keys, name_list_keys
from wavetank.proofs.refinement import format_tally, is_refinement, summarize
from wavetank.report.hunt_summary import (
    covered_as_json,
    format_covered,
    format_hunt_summary,
    format_incomplete_shrinks,
    format_unchanged_fields,
    format_unreached_targets,
    format_unused_actions,
    hunt_exit_code,
)
from wavetank.support.bundled_files import is_existing_path
from wavetank.support.errors import BadInput, did_you_mean, truncate_name
from wavetank.support.input_warnings import report_warning
from wavetank.traces.replay import level_of
from wavetank.traces.saving import ProvisionalTraces, SaveResult, save_traces, why_not_writable
from wavetank.variants.renamed import released_variant
from wavetank.variants.restrictions import parse_names
from wavetank.worlds import DEFAULT_WORLD, layer_named, world_named, world_names

if TYPE_CHECKING:
    from wavetank.hunts.parallel import TaskPool

EPILOG = """\
examples:
  wavetank hunt --model raft members=5 --timeout 60s --seed 7
  wavetank hunt --defect R3                  Inject a real bug and find it
  wavetank hunt k8s/ --start-converged --faults crash_node --user-operations rollout,drain
  wavetank hunt --model kube --invariant replicaset_converges_to_desired_replicas --steps 100000
  wavetank hunt --model raft --with my_invariants.py
  wavetank hunt --model full --timeout 10m --jobs 8
  wavetank hunt --real kubernetes-1.34.3     Hunt bugs in the real binaries
  wavetank hunt --operator my_operator.py k8s/
  wavetank hunt --operator k8s/ -- ./manager --kubeconfig {kubeconfig}

The same seed produces the same runs, except those of real programs. --timeout only decides where
they stop; it also limits shrinking, which gets at least a few seconds.

exit codes: 0 no violation, 1 counterexample, 2 bad input, 3 undecided (a liveness bound was
exceeded without a cycle, the injected bug was not found, some manifests were not simulated, nothing
was checked, or an operator's run could not be judged or repeated), 130 interrupted before any
violation. With --tour: 0 if every bug was found and nothing else, 1 for a violation without an
injected bug, 3 if a bug was missed.
"""

SHORT_HUNT_SECONDS = 5
SHORT_HUNT_STEPS = 20_000
"""Limits up to which a hunt stays in one process by default."""

MAX_LISTED_COMPONENTS = 5
"""With more components than this, ``--coverage`` lists unreached conditions only with ``-v``."""

MODEL_HUNT_OPTIONS = (
    *("model", "defect", "invariant", "variant", "plain", "findings", "samples", "driver"),
    *("corpus", "jobs", "dask", "start_converged", "user_operations", "max_user_operations"),
    "html",
    *("refine", "no_hints", "coverage"),
)
"""Options that ``--tour`` does not support. ``--operator`` supports a few of them."""


def add_to(commands: Any) -> None:
    """Register the subcommand and its options."""
    parser = commands.add_parser(
        "hunt",
        description="Run random simulations of a model until an invariant is violated. On "
        "manifests, each fault and user operation is first tried alone, and then in pairs. The "
        "counterexample is shrunk, printed and saved as a trace.",
        usage="%(prog)s [PATH...] [NAME=VALUE...] [options] [-- COMMAND...]",
        epilog=EPILOG,
    )
    add = parser.add_argument
    add(
        "words",
        nargs="*",
        metavar="PATH, NAME=VALUE",
        help="Simulate the cluster that these manifests describe, and change settings such as "
        "members=5 (`wavetank models MODEL` lists them)",
    )
    add_model_option(
        parser,
        "Simulate this model: raft, etcd, kube, network, full or your own (default: kube for "
        f"manifests, the model of the defect or invariant, otherwise {DEFAULT_WORLD})",
        old=["--world", "--layer"],
    )
    add("--defect", metavar="DEFECT", help="Inject this bug (`wavetank defects` lists them)")
    add(
        "--invariant",
        metavar="INVARIANT",
        help="Check only this invariant, or a level: guarantees or reference; with --operator, a "
        "comma-separated list (default: all)",
    )
    add_refine_option(parser)
    add_extension_option(parser)
    add_limit_options(parser, DEFAULT_BUDGET)
    add_seed_option(parser)
    add(
        "--operator",
        nargs="?",
        const="",
        metavar="FILE",
        help="Test a real operator: a Python file or module with kopf handlers, a "
        "`main()` or a `__main__` block, or else the COMMAND after --",
    )
    add(
        "--script",
        type=Path,
        metavar="FILE",
        help="With --operator, perform the user operations in this YAML file (default: generate "
        "them from the manifests)",
    )
    add(
        "--show-fault-free",
        action="store_true",
        help="With --operator, print what happens in the first run, which has no faults",
    )
    add(
        "--tour", action="store_true", help="Run the demo: find six real bugs, and test every model"
    )
    add_save_options(parser)
    add_format_option(parser)
    add_html_option(parser)
    add_restriction_options(parser)
    add_alias(parser, "--without", action="append", default=[])
    _add_search_options(parser.add_argument_group("search"))
    add_real_options(parser)
    add_process_options(parser)
    add_namespace_option(parser)
    parser.set_defaults(run=run)


def _add_search_options(group: Any) -> None:
    add = group.add_argument
    add_jobs_option(
        group,
        "Use N worker processes; results do not depend on N (default: all cores, once a hunt "
        "has run for a few seconds)",
    )
    add("--dask", metavar="ADDRESS", help="Use the workers of this Dask scheduler")
    add(
        "--findings",
        type=positive_int,
        metavar="N",
        help="Stop after N different invariants are violated (default: 1)",
    )
    add(
        "--samples",
        type=positive_int,
        metavar="N",
        help="Collect N violations of each invariant and group them by cause (default: 1)",
    )
    add(
        "--no-hints",
        action="store_true",
        help="Hunt the injected bug as an unknown one, without its prepared configuration",
    )
    add(
        "--coverage",
        nargs="?",
        const="",
        metavar="COMPONENT,...",
        help="Report the conditions of the model that were reached, by component, and list those "
        "that were not for these components or paths (with -v, for all)",
    )
    add("--plain", action="store_true", help="Use only the default configuration, and no variants")
    add("--variant", metavar="VARIANT", help="Use only this variant of the configuration")
    add(
        "--corpus",
        type=Path,
        metavar="DIR",
        help="Keep rarely reached states in this directory, and resume from them",
    )
    add(
        "--driver",
        type=driver_name,
        choices=DRIVER_NAMES,
        metavar="DRIVER",
        help="Choose steps with: walk (the default: mostly scenarios in kube, timelines and random "
        "walks on manifests, otherwise random walks), explore (exhaustive search with growing "
        "bounds), or machine (the Hypothesis state machine)",
    )


def run(options: argparse.Namespace) -> int:
    """Run the hunt, print the result and save the counterexamples."""
    load_extensions(options.extensions)
    if options.real:
        _check_combinations(options)
        return hunt_real(options, _request_arguments(options), lambda: _workers_for(options))
    if options.components is not None:
        raise BadInput("--components needs --real")
    if options.plain and (options.tour or options.operator is not None):  # 0.1.0 accepted this
        warn(f"--plain has no effect with {'--tour' if options.tour else '--operator'}")
        options.plain = False
    is_process = has_command(options)
    if is_process and options.operator:  # argparse took the first path for the option's value
        options.words.insert(0, options.operator)
    if options.operator is not None:
        supported = (
            "invariant",
            "findings",
            *(["jobs"] if is_process or options.jobs == 1 else []),
        )
        unsupported = [name for name in MODEL_HUNT_OPTIONS if name not in supported]
        reject_options(options, "--operator", (*unsupported, "tour"))
        options.manifests, settings = _split_words(options.words)
        if settings:
            raise BadInput(f"--operator cannot be combined with the setting {settings[0]}")
        if is_process:
            return hunt_process(options, may_fork=_is_own_process())
        return hunt_operator(options)
    if options.script is not None:
        raise BadInput("--script needs --operator")
    if options.show_fault_free:
        raise BadInput("--show-fault-free needs --operator")
    if options.tour:
        others = ("timeout", "steps", "budget", "faults", "without")
        reject_options(options, "--tour", (*MODEL_HUNT_OPTIONS, *others))
        if options.words or options.format != "text":
            given = options.words[0] if options.words else f"--format {options.format}"
            raise BadInput(f"--tour cannot be combined with {given}; leave out one of them")
        return run_tour(options.seed, trace_folder_of(options, TOUR_TRACES))
    _check_combinations(options)
    folder, html = trace_folder_of(options, DEFAULT_TRACE_DIR), html_path_of(options)
    arguments, findings = _request_arguments(options), options.findings or 1
    order = HuntRequest.of(**arguments)
    if not world_named(order.layer.name).is_hunted:
        warn(f"the {order.layer.name} model is not meant for hunts, and may give false alarms")
    for remark in (*(() if is_quiet() else order.made_up), *order.left_out):
        warn(remark)
    warn_of_unused_extensions(options, order.layer)
    if options.corpus is not None:
        why = why_not_writable(options.corpus)
        if why is not None:
            raise BadInput(f"--corpus {why}")
        order = evolve(order, corpus=read_corpus(options.corpus, order.layer.name))
    components = parse_names(options.coverage or "")
    if order.coverage:  # rejects unknown components before the hunt
        report_coverage(order.layer, ReachedConditions(), components)
    early_saves = ProvisionalTraces(folder)
    gc.freeze()  # the modules stay until the end, so the collector need not traverse them
    with progress(order.name) as show:

        def on_progress(now: HuntProgress) -> None:
            show(now)
            if now.found is not None:
                early_saves.save(now.found)
            if now.learned and options.corpus is not None:
                _save_corpus(options.corpus, now.learned)

        is_default = options.jobs is None and not options.dask
        if is_default and not _is_worth_workers(order):
            result = order.carry_out(findings, on_progress)
        else:
            from wavetank.hunts.parallel import ParallelHunt, run_parallel_hunt

            job = ParallelHunt(order, arguments, tuple(options.extensions), findings)
            workers = _workers_for(options)[0]
            result = run_parallel_hunt(workers, job, on_progress, starts_here=is_default)
    early_saves.give_way_to(result.traces)
    reached = result.conditions
    coverage = None if reached is None else report_coverage(order.layer, reached, components)
    as_json = options.format == "json"
    code = report_hunt(
        result, folder, as_json=as_json, coverage=coverage, shows_harm=order.shows_harm
    )
    if html is not None:
        summary = (*_format_no_findings(result), format_hunt_summary(result, ()))
        write_html_report(html, "hunt", summary, result.traces)
    return code


def _workers_for(options: argparse.Namespace) -> tuple[TaskPool | None, int]:
    """Return the pool that the options ask for, or None, and how many tasks it runs at once."""
    from wavetank.hunts.dask_pool import DaskPool
    from wavetank.hunts.process_pool import ProcessPool, usable_cores

    if options.dask:
        return (cluster := DaskPool(options.dask)), max(cluster.threads, 1)
    jobs = options.jobs or (usable_cores() if _is_own_process() else 1)
    return ProcessPool(jobs) if jobs > 1 else None, jobs


def _save_corpus(folder: Path, learned: Any) -> None:
    """Add to the corpus. A failure to write must not end the hunt."""
    try:
        write_corpus(folder, learned)
    except BadInput:
        report_warning(f"--corpus {folder}: cannot be written, so this hunt does not add to it")


def _is_worth_workers(order: HuntRequest) -> bool:
    """Return whether a hunt is long enough for all cores, and can be divided among them."""
    seconds, steps = order.budget.seconds, order.budget.steps
    is_short = (seconds or inf) <= SHORT_HUNT_SECONDS or (steps or inf) <= SHORT_HUNT_STEPS
    is_divisible = order.driver == WALK and not order.own and "-" not in order.manifests
    return is_divisible and not is_short


def _is_own_process() -> bool:
    """Return whether wavetank is the program that was started, and not called by another one.

    Workers would run that program again, and would lack whatever it has registered or patched.
    """
    program = Path(getattr(sys.modules["__main__"], "__file__", None) or "")
    return program.name == "wavetank" or program.parts[-2:] == ("wavetank", "__main__.py")


def _check_combinations(options: argparse.Namespace) -> None:
    if options.dask == "":
        raise BadInput("--dask: expected the address of a scheduler, such as tcp://127.0.0.1:8786")
    if options.dask:
        reject_options(options, "--dask", ["jobs"])
    if options.driver == "explore":
        reject_options(options, "--driver explore", ["jobs", "dask", "samples"])
    if options.driver not in (None, WALK):
        reject_options(options, f"--driver {options.driver}", ["corpus"])
    if options.plain:
        reject_options(options, "--plain", ["variant"])


def _split_words(words: list[str]) -> tuple[list[str], list[str]]:
    """Split the positional arguments into paths and ``NAME=VALUE`` settings."""
    settings = [w for w in words if "=" in w and "/" not in w and not is_existing_path(w)]
    return [word for word in words if word not in settings], settings


def _request_arguments(options: argparse.Namespace) -> dict[str, Any]:
    """Return the keyword arguments for :meth:`HuntRequest.of`."""
    model, (paths, settings) = options.model, _split_words(options.words)
    for word in [path for path in paths if path != "-" and not is_existing_path(path)]:
        if model is None and word in world_names():  # as in `wavetank explore raft`
            model = word
            paths.remove(word)
        else:
            hint = "" if model else did_you_mean(word, world_names())
            raise BadInput(
                f"{truncate_name(word)}: no such file or directory{hint}; "
                "expected manifests, or a setting such as members=5"
            )
    if "-" in paths:
        reject_options(options, "manifests on standard input", ["jobs", "dask"])
    return {
        "world": model,
        "budget": budget_of(options, DEFAULT_BUDGET),
        "seed": options.seed,
        "defect": options.defect,
        "invariant": options.invariant,
        "plain": options.plain,
        "without": tuple(options.without),
        "samples": options.samples or 1,
        "driver": options.driver or WALK,
        "settings": tuple(settings),
        "restrictions": restrictions_of(options),
        "namespace": options.namespace,
        "manifests": tuple(paths),
        "variant": options.variant,
        "refine": options.refine,
        "hints": not options.no_hints,
        "coverage": options.coverage is not None,
    }


def report_hunt(
    result: HuntResult,
    folder: Path | None,
    *,
    as_json: bool,
    coverage: ConditionReport | None = None,
    shows_harm: bool = False,
) -> int:
    """Print a hunt's result, save its traces and return the exit code."""
    kept = save_traces(result.traces, folder)
    harms = _search_for_harms(result, folder, shows_harm)
    combinations, table = _combinations(result) if coverage is not None else ([], [])
    if as_json:
        more = (
            {}
            if coverage is None
            else {"coverage": asdict(coverage) | {"combinations": combinations}}
        )
        print(json.dumps(_to_json(result, kept, harms) | more, indent=2))
    else:
        for cause, path, harm in zip(result.causes, kept.paths, harms, strict=True):
            notes = [f"variant: {cause.variant}"] if cause.variant else []
            if cause.times > 1:
                pattern = ", ".join(cause.pattern) or "none"
                notes.append(f"found {cause.times} times; actions in common: {pattern}")
            print_counterexample(cause.trace, path, notes)
            if harm is not None:
                print_harm(harm)
        for line in (*_format_no_findings(result), *format_incomplete_shrinks(result)):
            print_line(line)
        for line in table:
            print_line(line)
        if coverage is not None:
            _print_coverage(coverage)
        if result.kinds and is_verbose():
            labels = action_labels(layer_named(result.layer))
            counts = (f"{labels.get(n, n)} {c:,}" for n, c in Counter(result.kinds).most_common())
            print_detail(f"steps by action: {', '.join(counts)}")
        print_detail(f"speed: {result.steps_a_second:,.0f} steps/s, including shrinking")
        print_result(format_hunt_summary(result, kept.saved))
    warn_if_unsaved(kept)
    return hunt_exit_code(result)


def _search_for_harms(
    result: HuntResult, folder: Path | None, is_wanted: bool
) -> list[Harm | None]:
    """Search on from each failed reference check, and save what is found."""
    if not is_wanted or result.interrupted or not result.traces:
        return [None] * len(result.traces)
    with status("searching for a violated guarantee"):
        return [harm and harm.saved_in(folder) for harm in map(search_for_harm, result.traces)]


def _combinations(result: HuntResult) -> tuple[list[dict[str, Any]], list[str]]:
    """Return the coverage of combinations, as JSON data and as the lines of a table."""
    if result.scenarios is None:
        return [], []
    from wavetank.scenarios.combination_report import combination_report, format_combinations

    rows = combination_report(result.scenarios.combinations)
    return [asdict(row) for row in rows], format_combinations(rows)


def _print_coverage(coverage: ConditionReport) -> None:
    """Print the table, and the unreached conditions if they were asked for or are few."""
    lists_gaps = is_verbose() or len(coverage.components) <= MAX_LISTED_COMPONENTS
    hint = "`--coverage COMPONENT` lists the conditions that were not reached."
    text = f"{format_components(coverage)}\n{format_gaps(coverage) if lists_gaps else hint}"
    for line in text.splitlines():
        print_line(line)


def _format_no_findings(result: HuntResult) -> list[str]:
    """Return the lines to print when nothing was found. Only a complete hunt reports "held"."""
    if result.traces:
        return []
    invariants = [
        inv
        for inv in result.invariants
        if inv.kind is not Kind.SOMETIMES and not is_refinement(inv)
    ]
    number = format_count(len(invariants), "invariant")
    if result.interrupted:
        first = f"Interrupted: none of {number} was violated until then."
    elif not result.episodes:
        first = "No run was completed within the time limit; try a larger --timeout."
    elif result.why_untested:
        first = f"Nothing was checked: {result.why_untested}."
    elif result.is_missed:
        first = (
            f"{result.defect} violated none of {number} within the limit; "
            "try a larger --timeout or another --seed."
        )
    elif result.left_out:
        first = f"Some manifests were not simulated. For the rest, {number} held in every run."
    elif result.refinement and not invariants:
        first = "No refinement failure in the covered steps."
    else:
        first = f"{number} held in every run."
    return [
        first,
        *format_covered(result),
        *format_tally(result.refinement),
        *format_unreached_targets(result, names=is_verbose()),
        *format_unchanged_fields(result),
        *(format_unused_actions(result) if result.kinds else []),
    ]


def _to_json(result: HuntResult, kept: SaveResult, harms: list[Harm | None]) -> dict[str, Any]:
    return {
        "world": result.layer,
        "defect": result.defect,
        "seed": result.seed,
        "runs": result.episodes,
        "steps": result.steps,
        "small_steps": result.small_steps,
        "seconds": round(result.seconds, 3),
        "actions": result.kinds,
        **name_list_keys("never_reached", "unreached_targets", result.unreached),
        **covered_as_json(result),
        "never_changed": list(result.unchanged),
        "interrupted": result.interrupted,
        **({"untested": result.why_untested} if result.why_untested else {}),
        "left_out": list(result.left_out),
        **({"refinement": summarize(result.refinement)} if result.refinement else {}),
        "counterexamples": [
            {
                **invariant_keys(trace.invariant),
                "level": level_of(trace).value,
                "verdict": trace.verdict,
                "evidence": list(trace.evidence),
                "steps": len(trace.actions),
                "story": [action.sentence() for action in trace.actions],
                "pattern": list(cause.pattern),
                "times": cause.times,
                "variant": released_variant(result.layer, cause.variant),
                "variant_name": cause.variant,
                "harm": harm and harm_to_json(harm),
            }
            for cause, trace, harm in zip(result.causes, result.traces, harms, strict=True)
        ],
        "saved": [str(path) for path in kept.saved],
    }
