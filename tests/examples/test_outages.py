"""Each outage of the galleries fails with the cause that its page shows, and passes when fixed."""

import re
import shutil
import textwrap

import pytest

from tests.docs.output import assert_documented
from tests.docs.test_code_blocks import run_preloaded
from tests.examples.respelling import assert_same_cause_when_respelled
from tests.support.paths import ROOT

OUTAGES = sorted(ROOT.glob("examples/outages/*.py"))
INCIDENTS = sorted(ROOT.glob("examples/incidents/*.py"))


@pytest.mark.costly
@pytest.mark.parametrize("source", OUTAGES + INCIDENTS, ids=lambda path: path.stem)
def test_outage_fails_until_it_is_fixed(source, tmp_path):
    name = source.stem
    for path in source.parent.glob(f"{name}.*"):
        shutil.copy(path, tmp_path)
    test = f"pytest -q {name}.py --hypothesis-profile quick --tank-jobs 1"
    code, output = run_preloaded(test, tmp_path)
    assert code == 1
    cause = textwrap.indent(source.with_suffix(".txt").read_text(), "  ")
    assert cause in output
    if source in INCIDENTS:
        assert re.search(rf"steps?:\n  Failed check:\n(    .*\n){{2,4}}{re.escape(cause)}", output)
    if name == "two_hosts":
        assert_documented(output)
    assert_same_cause_when_respelled(tmp_path / source.name, output)
    code, output = run_preloaded(f"patch -p0 < {name}.diff && {test}", tmp_path)
    assert code == 0, output


def test_the_galleries_have_their_outages():
    assert len(OUTAGES) >= 13
    assert len(INCIDENTS) >= 6
