"""The test that the tour begins with passes once its remedy is applied."""

import pytest

from tests.docs.test_code_blocks import run
from tests.support.paths import ROOT

EXAMPLE = (ROOT / "examples" / "lost_quorum.py").read_text()


@pytest.mark.costly
def test_three_zones_keep_the_quorum(tmp_path):
    (tmp_path / "lost_quorum.py").write_text(EXAMPLE.replace('"cp3": "zone-b"', '"cp3": "zone-c"'))
    code, output = run("pytest -q lost_quorum.py --tank-jobs 1", tmp_path)
    assert code == 0, output
    assert "complete: all 3 single faults or operations" in output
