"""Each runbook of the gallery fails as shown, and passes when fixed. Most work undisturbed."""

import re
import shutil
import textwrap
from importlib import import_module

import pytest

from tests.docs.test_code_blocks import run_preloaded
from tests.examples.respelling import assert_same_cause_when_respelled
from tests.support.paths import ROOT

FOLDER = ROOT / "examples" / "runbooks"
RUNBOOKS = sorted(FOLDER.glob("*.py"))

pytestmark = pytest.mark.costly


@pytest.mark.parametrize("source", RUNBOOKS, ids=lambda path: path.stem)
def test_runbook_fails_until_it_is_fixed(source, tmp_path):
    name = source.stem
    for path in FOLDER.glob(f"{name}.*"):
        shutil.copy(path, tmp_path)
    test = f"pytest -q {name}.py --hypothesis-profile quick --tank-jobs 1"
    code, output = run_preloaded(test, tmp_path)
    assert code == 1
    assert textwrap.indent(source.with_suffix(".txt").read_text(), "  ") in output

    assert_same_cause_when_respelled(tmp_path / source.name, output)
    code, output = run_preloaded(f"patch -p0 < {name}.diff && {test}", tmp_path)
    assert code == 0, output
    assert re.search(r"(?m)^  complete: .*all \d+ [\w ,]+ at \d+ injection points ", output), output
    assert "Warning" not in output


@pytest.fixture
def start(tank_simulation, monkeypatch):
    """Return a function that starts a plain test of an example's machine."""
    monkeypatch.syspath_prepend(FOLDER)
    monkeypatch.chdir(FOLDER)
    return lambda module, machine: tank_simulation(machine=getattr(import_module(module), machine))


def test_the_undisturbed_replacement_replaces_the_host(start):
    cluster = start("replace_member", "ReplaceMember")
    cluster.replace_cp3()
    assert cluster.hosts.names() == ("cp1", "cp2", "cp4")
    assert cluster.etcdctl.endpoint_status().members == (1, 2, 4)


@pytest.mark.parametrize(
    ("module", "machine", "method"),
    [
        ("rolling_reboot", "RollingReboot", "reboot_all"),
        ("surge_roll", "SurgeRoll", "roll"),
        ("defragment", "Defragment", "free_space"),
        ("restore", "Restore", "restore"),
        ("node_pool", "NodePool", "roll"),
    ],
)
def test_the_broken_runbook_passes_undisturbed(start, module, machine, method):
    cluster = start(module, machine)
    getattr(cluster, method)()
    cluster.run_for(60)
