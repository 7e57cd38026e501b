"""Makes the README's picture of a trace page: ``python tools/screenshot.py [TRACE] [PICTURE]``.

Needs Chromium on PATH, and ``pip install playwright``.
"""

from __future__ import annotations

import sys
import tempfile
from pathlib import Path

ROOT = Path(__file__).resolve().parent.parent
sys.path.insert(0, str(ROOT))

from tests.report.browser import chromium  # noqa: E402
from wavetank.report.page import write_page  # noqa: E402
from wavetank.traces.trace_file import read_trace  # noqa: E402


def main(arguments: list[str]) -> None:
    """Render the trace's page at 1280 by 860 pixels."""
    trace = Path(arguments[0]) if arguments else next((ROOT / "traces").glob("kube-B1-*.json"))
    picture = Path(arguments[1]) if len(arguments) > 1 else ROOT / "docs/images/trace.png"
    with tempfile.TemporaryDirectory() as folder, chromium() as browser:
        page = Path(folder) / "page.html"
        write_page(read_trace(trace), page)
        tab = browser.new_page(viewport={"width": 1280, "height": 860})
        tab.goto(page.as_uri())
        tab.screenshot(path=picture)
    print(picture)


if __name__ == "__main__":
    main(sys.argv[1:])
