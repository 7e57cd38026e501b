"""``wavetank conform kubelet``: stories of a real kubelet, lived through by the model's."""

from __future__ import annotations

import argparse
import json
from collections import Counter
from pathlib import Path
from typing import Any

from rich.table import Table

from wavetank.cli.terminal import say, show_table, status
from wavetank.support.errors import BadInput, shortened

EPILOG = """\
examples:
  wavetank conform kubelet kubelet.jsonl.gz                a table, and the first differences
  wavetank conform kubelet new.jsonl --record k8s/bin      record real kubelets first (22 minutes)
  wavetank conform kubelet new.jsonl --record k8s/bin --story hooks

exit codes: 0 equal, 1 differences, 2 bad input
"""

FIELDS = 3
"""So many are shown of a story that differs."""


def add_to(suites: Any) -> None:
    """Add the suite to the command line."""
    parser = suites.add_parser(
        "kubelet",
        help="what a real kubelet ran and told, second by second",
        epilog=EPILOG,
        formatter_class=argparse.RawDescriptionHelpFormatter,
    )
    parser.add_argument("path", type=Path, metavar="FILE", help="JSON lines, plain or gzipped")
    parser.add_argument("--story", default="", metavar="S", help="only those whose names begin so")
    parser.add_argument(
        "--differences", type=int, default=5, metavar="N", help="how many are shown (default: 5)"
    )
    parser.add_argument("--json", action="store_true", help="print the result as JSON")
    parser.add_argument(
        "--record",
        type=Path,
        metavar="DIR",
        help="start the kube-apiserver and kubelet of this folder, in namespaces of their own",
    )
    parser.set_defaults(run=run)


def run(options: argparse.Namespace) -> int:
    """Let the model live through each story."""
    from wavetank.conform.kubelet.modelled import unexplained, ways_of, what_differs
    from wavetank.conform.kubelet.stories import read_stories

    if options.record is not None:
        _record(options)
    stories, differences = _chosen(list(read_stories(options.path)), options.story), []
    by_theme: dict[str, Counter[str]] = {}
    with status("stories") as tell:
        for story in stories:
            tell(story["name"])
            found = [each for driven in ways_of(story) for each in what_differs(story, driven)]
            counts = by_theme.setdefault(story["name"].partition("-")[0], Counter())
            counts.update(stories=1, agree=int(not found))
            if found:
                news = unexplained(story, found)
                why = "" if news else story["differs"]["why"]
                differences.append({"story": story["name"], "known": why, "fields": news or found})
    if options.json:
        print(json.dumps({"by_theme": by_theme, "differences": differences}, indent=2))
        return 1 if differences else 0
    table = Table("theme", "stories", "agree")
    for theme, counts in sorted(by_theme.items()):
        table.add_row(theme, *map(str, counts.values()))
    show_table(table)
    new = [each for each in differences if not each["known"]]
    for each in differences:
        if each["known"]:
            say(f"{each['story']}: {each['known']}")
    for each in new[: max(options.differences, 0)]:
        say("\n".join((f"{each['story']}:", *each["fields"][:FIELDS])))
    agree, known = len(stories) - len(differences), len(differences) - len(new)
    say(f"{agree} of {len(stories)} agree; {known} differ for a known reason, {len(new)} for none")
    return 1 if differences else 0


def _chosen(stories: list[Any], beginning: str) -> list[Any]:
    chosen = [each for each in stories if each["name"].startswith(beginning)]
    if not chosen:
        themes = ", ".join(sorted({each["name"].partition("-")[0] for each in stories}))
        raise BadInput(f"--story {shortened(beginning)}: no name begins so; expected {themes}")
    return chosen


def _record(options: argparse.Namespace) -> None:
    """Write the file; after an interrupt it has the stories that were over."""
    from wavetank.conform.json_lines import new_recording
    from wavetank.conform.kubelet.stories import written

    try:
        from wavetank.conform.kubelet.real import recorded
    except ModuleNotFoundError:
        raise BadInput("--record needs gRPC and an etcd: `pip install 'wavetank[etcd]'`") from None
    stories = _chosen(written(), options.story)
    with new_recording(options.path) as lines, status("the first stories play") as tell:
        for story in recorded(options.record, stories):
            lines.append(story)
            tell(f"{len(lines)} of {len(stories)} stories")
