"""Examples work in one folder, where each invariant applies to the tests of the other files."""

import re
from pathlib import Path

import pytest

from tests.docs.output import assert_documented, is_excerpt
from tests.docs.pages import DOCS, PAGES, README, Block, blocks, commands
from tests.docs.test_code_blocks import run_preloaded

pytestmark = pytest.mark.slow

OTHER_TEST = """
def test_backup(tank):
    tank.kubectl.apply({"apiVersion": "v1", "kind": "ConfigMap", "metadata": {"name": "backup"}})
    assert tank.state.get("ConfigMap", "backup")
"""
SINGLE_RUNS = """
from wavetank import KubeConfig

def test_targets(tank_simulation):
    cluster = tank_simulation(config=KubeConfig(objects=()))
    cluster.run_for(5)
    assert cluster.state.objects("Node")

def test_recovery(tank_cluster):
    assert not tank_cluster.broken
"""
"""Together these evaluate each kind of invariant, at a fraction of the cost of a search."""


@pytest.fixture
def project(tmp_path: Path) -> Path:
    folder = tmp_path.resolve() / "project"
    folder.mkdir()
    return folder


def outcomes(printed: str) -> list[tuple[str, str]]:
    """Return the outcome and the name of each test in the summary of ``-rA``."""
    return sorted(re.findall(r"(?m)^(PASSED|FAILED|ERROR) \S+::(\w+)", printed))


def test_the_readmes_files_give_the_results_shown_in_one_folder(project: Path) -> None:
    for block in blocks(README):
        if block.file_name:
            (project / block.file_name).write_text(block.text, encoding="utf-8")
    shown = dict(each for block in blocks(README) for each in commands(block))
    counter_fails = shown["pytest -q test_counter.py"]
    drain_fails = shown["pytest -q test_drain.py"]
    counter_passes = shown["patch -p0 < fix.diff && pytest -q test_counter.py"]

    _, before = run_preloaded("pytest -q -rA", project)
    assert outcomes(before) == [("FAILED", "test_drain"), ("FAILED", "test_two_hits")], before
    assert is_excerpt(counter_fails, before) and is_excerpt(drain_fails, before), before

    _, after = run_preloaded("patch -p0 < fix.diff && pytest -q -rA", project)
    assert outcomes(after) == [
        ("FAILED", "test_drain"),
        ("FAILED", "web_has_an_endpoint_holds_now"),
        ("PASSED", "test_two_hits"),
        ("PASSED", "test_two_hits_holds_now"),
    ], after
    assert is_excerpt(counter_passes.partition("1 passed")[0], after), after
    assert is_excerpt(drain_fails, after) and "Warning" not in after, after


def declares_invariant(block: Block) -> bool:
    pattern = r'(?m)^@(always|transition|eventually|history|sometimes)\("kube"'
    return block.language == "python" and re.search(pattern, block.text) is not None


def test_the_manuals_invariants_hold_in_a_cluster_that_they_are_not_about(project: Path) -> None:
    pages = (page for page in PAGES if page != README)
    examples = [block for page in pages for block in blocks(page) if declares_invariant(block)]
    assert examples
    imports = ""
    for number, block in enumerate(examples):
        (project / f"example_{number}.py").write_text(block.text, encoding="utf-8")
        imports += f"import example_{number}\n"
    (project / "test_jobs.py").write_text(imports + SINGLE_RUNS)
    code, printed = run_preloaded("pytest -q", project)
    assert code == 0, printed


def test_the_guides_invariant_needs_its_condition(project: Path) -> None:
    first = blocks(DOCS / "how-to/invariants.md")[0].text
    unconditional = re.sub(r"    if cluster.get.*\n    ", "", first)
    (project / "availability.py").write_text(unconditional)
    (project / "test_jobs.py").write_text(f"import availability\n{OTHER_TEST}")
    assert_documented(run_preloaded("pytest -q", project)[1])
