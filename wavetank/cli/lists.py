"""``wavetank worlds``, ``invariants`` and ``defects``: the listing commands."""

from __future__ import annotations

import argparse
import json
from shutil import get_terminal_size
from textwrap import fill
from typing import Any

import attrs

from wavetank.cli.options import add_extension_option
from wavetank.cli.terminal import print_line
from wavetank.defects.bank import all_defects
from wavetank.defects.defect import Anomaly
from wavetank.extensions import invariants_for, load_extensions
from wavetank.invariants.invariant import Invariant
from wavetank.support.discovery import subcomponent_of
from wavetank.support.errors import BadInput, did_you_mean, truncate_name
from wavetank.worlds import layer_named, world_names


def add_to(commands: Any) -> None:
    """Register the subcommands and their options."""
    for name, text, run in (
        ("worlds", "the worlds, their actions and configuration", list_worlds),
        ("invariants", "the invariants with their sources", list_invariants),
        ("defects", "the real bugs that can be put back", list_defects),
    ):
        parser = commands.add_parser(name, description=text)
        parser.add_argument("--json", action="store_true", help="print as JSON")
        if name == "invariants":
            parser.add_argument("--world", metavar="W", help="only those of this world")
            parser.add_argument(
                "--component",
                metavar="NAME",
                help="List only the invariants of this component, such as raft or scheduler",
            )
        add_extension_option(parser)
        parser.set_defaults(run=run)


def list_worlds(options: argparse.Namespace) -> int:
    """List the models, including the user's extensions."""
    load_extensions(options.extensions)
    rows = []
    for name in world_names():
        layer = layer_named(name)
        rows.append(
            {
                "world": name,
                "actions": [r.name for r in layer.rules if r.fault is None],
                "faults": [r.name for r in layer.rules if r.fault is not None],
                "configuration": [f.name for f in attrs.fields(layer.config)],
            }
        )
    return _print_rows(rows, "worlds", as_json=options.json)


def list_invariants(options: argparse.Namespace) -> int:
    """List the invariants."""
    load_extensions(options.extensions)
    names = world_names() if options.world is None else (options.world,)
    found = {inv.name: inv for name in names for inv in invariants_for(layer_named(name), None)}
    selected = _filter_by_component(list(found.values()), options.component)
    rows = [
        {
            "name": inv.name,
            "component": inv.component,
            "subcomponent": subcomponent_of(inv),
            "kind": inv.kind.value,
            "says": inv.doc,
            "source": inv.source,
        }
        for inv in sorted(
            selected,
            key=lambda inv: (inv.component, subcomponent_of(inv), inv.kind.value, inv.name),
        )
    ]
    return _print_rows(rows, "invariants", as_json=options.json)


def _filter_by_component(candidates: list[Invariant], name: str | None) -> list[Invariant]:
    """Return the invariants of a component or subcomponent; all of them for None."""
    if name is None:
        return candidates
    known = sorted({each for inv in candidates for each in _component_names(inv)})
    if name not in known:
        raise BadInput(
            f"--component: unknown component {truncate_name(name)!r}{did_you_mean(name, known)}; "
            f"choose from: {', '.join(each for each in known if '/' not in each)}"
        )
    return [inv for inv in candidates if name in _component_names(inv)]


def _component_names(invariant: Invariant) -> tuple[str, ...]:
    """Return the names that select an invariant: ``kube``, ``scheduler``, ``kube/scheduler``."""
    component, folder = invariant.component, subcomponent_of(invariant)
    return (component, folder, f"{component}/{folder}") if folder else (component,)


def list_defects(options: argparse.Namespace) -> int:
    """List the bug catalogue."""
    load_extensions(options.extensions)
    rows = [
        {
            "id": defect.id,
            "name": defect.name,
            "kind": "live anomaly" if isinstance(defect, Anomaly) else "defect",
            "world": defect.layer,
            "breaks": list(defect.breaks),
            "what": defect.title,
            "source": defect.source,
        }
        for defect in all_defects()
    ]
    return _print_rows(rows, "defects", as_json=options.json)


def _print_rows(rows: list[dict[str, Any]], what: str, *, as_json: bool) -> int:
    """Print each row as a heading with its other fields below, wrapped to the terminal width."""
    if as_json:
        print(json.dumps(rows, indent=2))
        return 0
    width = min(get_terminal_size((100, 24)).columns, 110)
    for row in rows:
        (_, head), *others = row.items()
        print_line(head, style="bold")
        for name, value in others:
            text = value if isinstance(value, str) else ", ".join(value)
            if text:
                print_line(_wrap_indented(f"{name}: {text}", width))
    print_line(f"{len(rows)} {what}")
    return 0


def _wrap_indented(text: str, width: int) -> str:
    return fill(text, width, initial_indent="    ", subsequent_indent="      ")
