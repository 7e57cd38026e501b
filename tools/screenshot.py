"""Makes the README's picture of a trace page: ``python tools/screenshot.py [TRACE] [PICTURE]``.

Needs Chromium on PATH, and ``pip install playwright pillow``.
"""

from __future__ import annotations

import sys
import tempfile
from io import BytesIO
from pathlib import Path

from PIL import Image

ROOT = Path(__file__).resolve().parent.parent
sys.path.insert(0, str(ROOT))

from tests.report.browser import chromium  # noqa: E402
from wavetank.core.traces.trace_file import read_trace  # noqa: E402
from wavetank.report.page import write_page  # noqa: E402


def main(arguments: list[str]) -> None:
    """Render the trace's page at 1280 by 860 pixels, with a small palette."""
    trace = Path(arguments[0]) if arguments else next((ROOT / "traces").glob("kube-B1-*.json"))
    picture = Path(arguments[1]) if len(arguments) > 1 else ROOT / "docs/images/trace.png"
    with tempfile.TemporaryDirectory() as folder, chromium() as browser:
        page = Path(folder) / "page.html"
        write_page(read_trace(trace), page)
        tab = browser.new_page(viewport={"width": 1280, "height": 860})
        tab.goto(page.as_uri())
        image = Image.open(BytesIO(tab.screenshot())).convert("RGB")
    image.quantize(64, Image.Quantize.FASTOCTREE).save(picture, optimize=True)
    print(picture)


if __name__ == "__main__":
    main(sys.argv[1:])
