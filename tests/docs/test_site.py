"""The documentation site renders lists and tables as GitHub does."""

import re
import runpy

import pytest
from markdown import markdown
from markdown_it import MarkdownIt

from tests.support.paths import ROOT


def without_spacing(html):
    return re.sub(r"\s|</?p>", "", html)


@pytest.mark.slow
@pytest.mark.parametrize(
    "page",
    [
        "- a:\n  - b\n    c\n  - d\n- e\n",
        "- a\n\n  b\n- c\n\n  - d\n- e\n",
        "| a | b |\n| --- | --- |\n| `text\\|json` | c \\| d \\<= `\\<` |\n",
        "`a\\|b`\n\n```\n| `a\\|b` \\<\n```\n",
    ],
)
def test_a_page_renders_as_on_github(page):
    convert = runpy.run_path(str(ROOT / "tools" / "site_files.py"))["on_page_markdown"]
    on_site = markdown(convert(page), extensions=["tables", "fenced_code"])
    assert without_spacing(on_site) == without_spacing(MarkdownIt().enable("table").render(page))
