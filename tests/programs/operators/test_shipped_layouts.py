"""Layouts and samples that public operators have, and what a hunt says about them."""

import pytest
import yaml

from tests.programs.operators.support import (
    CASES,
    MAPS,
    PRELUDE,
    case_config,
    run_creation_scenario,
)
from tests.programs.operators.test_accepted_findings import write_operator, write_samples
from wavetank.checks.known_findings import KnownFindings
from wavetank.core.errors import BadInput
from wavetank.programs.operators.hunt import OperatorHunt
from wavetank.programs.operators.installation import load_operator_cluster
from wavetank.programs.operators.program import OperatorProgram
from wavetank.programs.operators.screening import UserOperationScreening
from wavetank.programs.operators.user_operations import MAX_EDIT_SCENARIOS
from wavetank.search.hunts.budget import Budget
from wavetank.search.hunts.loop import SearchLoop

SIZE = {"size": 1}
NEEDS_DEVICE = """
        from tiny import path_of
        if site["metadata"]["name"] == "gpu":
            container = dict(name="a", image="a", resources={"limits": {"a.io/gpu": "1"}})
            is_new(site, "pods", spec={"containers": [container]})
            request("PATCH", path_of(site) + "/status", {"status": {"phase": "Pending"}})
"""


def _hunt(folder, body, *names, steps=1):
    manifest = write_samples(folder, **dict.fromkeys(names, SIZE))
    program = OperatorProgram(write_operator(folder, body))
    hunt = OperatorHunt(program, case_config(manifest, controllers="garbagecollector"))
    return hunt.go(Budget(steps=steps), 0, known=KnownFindings.of("operator", []))


@pytest.mark.costly
@pytest.mark.parametrize(
    ("main", "imported", "files"),
    [
        ("operator.py", "shop.names", ["shop/__init__.py", "shop/names.py"]),
        ("shop.py", "shop.names", ["names.py"]),
        ("main.py", "shop", ["shop.py"]),
        ("main.py", ".shop", ["shop.py"]),
        ("main.py", "shop.shop", ["shop.py"]),
    ],
)
def test_a_package_may_contain_a_module_of_its_own_name(tmp_path, main, imported, files):
    (package := tmp_path / "shop").mkdir()
    (package / "__init__.py").touch()
    for each in files:
        (package / each).parent.mkdir(exist_ok=True)
        (package / each).write_text("NAME = 'found'")
    (package / main).write_text(
        f"{PRELUDE}from {imported} import NAME\nSITES = '/apis/example.com/v1/sites'\n"
        f"def reconcile(site): ask('POST', {MAPS!r}, dict(metadata=dict(name=NAME)))"
    )
    hunt = OperatorHunt(OperatorProgram(str(package / main)), case_config())
    assert [each.metadata.name for each in run_creation_scenario(hunt).cluster.created] == ["found"]


@pytest.mark.costly
def test_a_skipped_sample_names_its_pending_pod(tmp_path):
    body = f"{NEEDS_DEVICE}        is_new(site, 'configmaps')"
    (skipped,) = _hunt(tmp_path, body, "plain", "gpu").skipped
    assert "still pending: Pod default/gpu, which fits no node" in skipped.reason


@pytest.mark.slow
def test_a_hunt_is_not_left_with_only_samples_that_have_no_effect(tmp_path):
    result = _hunt(tmp_path, NEEDS_DEVICE, "profile", "gpu")
    assert "Site default/gpu" in result.samples and not result.is_idle
    assert any("phase=Pending" in each for each in result.doubts)


@pytest.mark.costly
def test_a_failure_names_a_pod_that_never_started(tmp_path):
    body = f"{NEEDS_DEVICE}        is_new(site, 'configmaps', data={{'no spaces': 'a'}})"
    result = _hunt(tmp_path, body, "gpu")
    assert result.found and "pending without faults: Pod default/gpu" in result.coverage.notes[0]


@pytest.mark.costly
def test_the_time_limit_ends_a_series_of_denied_edits(tmp_path, monkeypatch):
    screened = []
    monkeypatch.setattr(
        UserOperationScreening, "is_usable", lambda self, plan, **_: screened.append(plan)
    )
    monkeypatch.setattr(SearchLoop, "is_out_of_time", property(lambda self: bool(screened)))
    result = _hunt(tmp_path, "        is_new(site, 'configmaps')", "home", steps=10_000)
    assert len(screened) == 1 and not result.is_complete


@pytest.mark.parametrize(("subresources", "count"), [("{status: {}}", 0), ("{}", 1)])
def test_a_status_that_is_created_with_its_sample_is_noted(tmp_path, subresources, count):
    text = (CASES / "site.yaml").read_text().replace("{status: {}}", subresources)
    (path := tmp_path / "site.yaml").write_text(f"{text}status: {{child: example}}\n")
    notes = []
    load_operator_cluster([str(path)], tell=notes.append)
    assert sum("created with the sample's status" in each for each in notes) == count


@pytest.mark.costly
def test_denied_edits_of_one_part_of_the_spec_do_not_delay_a_verdict(tmp_path, monkeypatch):
    def deny_template(self, plan, whole):  # as a webhook would, unknown to the schema
        return "immutable" if "template" in plan.operations[-1].target_field else ""

    monkeypatch.setattr(UserOperationScreening, "_objection", deny_template)
    counts = {f"n{number}": 1 for number in range(20)}
    manifest = write_samples(tmp_path, home={"template": counts, "title": "a"})
    definition, sample = yaml.safe_load_all(manifest.read_text())
    fields = {each: {"type": "integer"} for each in counts}
    template = {"type": "object", "properties": fields}
    definition["spec"]["versions"][0]["schema"]["openAPIV3Schema"]["properties"]["spec"] = {
        "type": "object",
        "required": ["template", "title"],
        "properties": {"template": template, "title": {"type": "string"}},
    }
    manifest.write_text(yaml.safe_dump_all([definition, sample]))
    body = "        ensure(site, '/api/v1', 'configmaps', data={'a': site['spec']['title']})"
    program = OperatorProgram(write_operator(tmp_path, body))
    hunt = OperatorHunt(program, case_config(manifest, controllers="garbagecollector"))
    result = hunt.go(Budget(steps=1), 0)
    assert result.is_complete and len(result.coverage.untested) == MAX_EDIT_SCENARIOS


@pytest.mark.costly
@pytest.mark.parametrize("reads_namespace", [True, False])
def test_a_generated_namespace_is_named_as_a_possible_cause(tmp_path, reads_namespace):
    text = (CASES / "site.yaml").read_text().replace("namespace: default", "namespace: team")
    (manifest := tmp_path / "site.yaml").write_text(text)
    body = "        request('GET', '/api/v1/namespaces/team')\n" * reads_namespace
    body += "        request('GET', under(site, '/api/v1', 'secrets/owner'))"
    hunt = OperatorHunt(OperatorProgram(write_operator(tmp_path, body)), case_config(manifest))
    with pytest.raises(BadInput, match="does not find Secret") as raised:
        hunt.go(Budget(steps=1), 0)
    assert ("Namespace team exists from the start" in str(raised.value)) == reads_namespace
