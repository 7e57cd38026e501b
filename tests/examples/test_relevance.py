"""What is varied for a machine of the galleries does not depend on the names in its code."""

import pytest

from tests.examples.respelling import respell
from tests.support.paths import ROOT
from wavetank.core.variants.restrictions import cluster_config
from wavetank.stateful.options.relevance import Relevance
from wavetank.stateful.options.setup import load_machine_setup

MACHINES_WITH_CODE = [
    path
    for gallery in ("outages", "incidents", "runbooks")
    for path in sorted(ROOT.glob(f"examples/{gallery}/*.py"))
    if "(self" in path.read_text()
]


def machine_in(source):
    module = {"__name__": __name__}
    exec(source, module)
    own = (each for each in module.values() if getattr(each, "__module__", "") == __name__)
    return next(each for each in own if hasattr(each, "TestCase"))


@pytest.mark.slow
@pytest.mark.parametrize("path", MACHINES_WITH_CODE, ids=lambda path: path.stem)
def test_renaming_and_extracting_change_no_choice(path, monkeypatch):
    monkeypatch.chdir(path.parent)
    original = machine_in(path.read_text())
    start = load_machine_setup(original).start

    def choices(machine):
        found = Relevance(machine, start.model, cluster_config(start.config))
        return found.has_pods, found.boots_hosts, found.leader_space(loses_zones=False)

    assert choices(machine_in(respell(path.read_text()))) == choices(original)
