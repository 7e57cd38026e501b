"""Builds a trace's HTML page from the template, stylesheet, scripts and trace data.

The data is embedded as JSON that cannot close its ``script`` element, and strings are inserted only
as text, so nothing in a trace file can execute.
"""

from __future__ import annotations

from html import escape
from importlib.resources import files
from pathlib import Path
from string import Template
from typing import Any

from wavetank.core.secrets.secret_texts import format_json
from wavetank.core.traces.trace import Trace
from wavetank.report.output_file import write_atomically
from wavetank.report.page_data import build_page_data


def render_page(trace: Trace, data: dict[str, Any] | None = None) -> str:
    """Return the complete HTML page for a trace. ``data`` is its page data, if that is known."""
    data = data or build_page_data(trace)
    defect = f" with {trace.labelled_defect}" if trace.labelled_defect else ""
    return render_html(f"{trace.invariant} · {trace.model}{defect}", data)


def render_html(title: str, data: dict[str, Any], *, interactive: bool = False) -> str:
    """Return the page for the data of a trace or a run. Only an interactive page may connect."""
    return Template(_read_asset("page.html")).substitute(
        title=escape(title),
        icon='<link rel="icon" href="data:,">' if interactive else "",  # or a browser asks for one
        connect="'self'" if interactive else "'none'",
        style=_read_asset("page.css"),
        script=_bundle_scripts(),
        data=_embed_json(data),
    )


def write_page(trace: Trace, path: Path) -> None:
    """Write the page for ``trace`` to ``path`` atomically.

    Raises ``BadInput`` if the path cannot be written.
    """
    write_atomically(path, render_page(trace))


SCRIPTS = (
    "page.js",
    "rows.js",
    "chart.js",
    "search.js",
    "yaml.js",
    "kubectl.js",
    "services.js",
    "panels.js",
    "branch.js",
    "headline.js",
    "report.js",
    "steps.js",
)
"""The scripts in load order: the data, its views, and last the navigation, which starts the
page.
"""


def _bundle_scripts() -> str:
    """Concatenate the scripts inside one function scope."""
    parts = "\n".join(_read_asset(name).removeprefix('"use strict";\n') for name in SCRIPTS)
    return f'(() => {{\n"use strict";\n{parts}}})();'


def _read_asset(name: str) -> str:
    return (files("wavetank.report") / name).read_text(encoding="utf-8")


def _embed_json(data: dict[str, Any]) -> str:
    """Encode JSON for a ``script`` element, escaping ``<`` and line separators that could end
    it.
    """
    text = format_json(data, separators=(",", ":"))
    return text.replace("<", "\\u003c").replace(">", "\\u003e").replace("&", "\\u0026")
