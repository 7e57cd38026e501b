"""The test that the README and the tour begin with passes once its remedy is applied."""

import ast

import pytest

from tests.docs.pages import README, blocks
from tests.docs.test_code_blocks import run
from tests.paths import ROOT

EXAMPLE = (ROOT / "examples" / "lost_quorum.py").read_text()


def test_the_readme_shows_the_example():
    (shown,) = (block for block in blocks(README) if block.file_name == "test_quorum.py")
    without_docstring = ast.parse(EXAMPLE).body[1:]
    assert ast.unparse(ast.parse(shown.text)) == ast.unparse(without_docstring)


@pytest.mark.slow
def test_three_zones_keep_the_quorum(tmp_path):
    (tmp_path / "lost_quorum.py").write_text(EXAMPLE.replace('"cp3": "zone-b"', '"cp3": "zone-c"'))
    code, output = run("pytest -q lost_quorum.py --tank-jobs 1", tmp_path)
    assert code == 0, output
    assert "complete: all 3 single disturbances" in output
