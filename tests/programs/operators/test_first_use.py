"""What a hunt says when the manifests are incomplete, and how it treats the operator's output."""

import pytest

from tests.programs.operators.support import (
    EXAMPLES,
    hunt_for,
    run_creation_scenario,
    story_lines,
    write_operator_file,
)
from wavetank.cli import main
from wavetank.cli.operator import print_timeline
from wavetank.core.errors import BadInput
from wavetank.programs.operators.plan import OperatorPlan
from wavetank.programs.operators.request_text import is_kopf_bookkeeping

pytestmark = pytest.mark.usefixtures("shared_fork_server")

RESTS = "operator_eventually_stops_writing"

KOPF_LIKE = """
def note(site, **metadata):
    ask("PATCH", f"{SITES}/{site['metadata']['name']}", {"metadata": metadata})

def retry_later(site):
    note(site, annotations={"kopf.zalando.org/create": str(time.time())})
"""


def retrying_operator_source(request):
    return f"""{KOPF_LIKE}
def reconcile(site):
    if ask{request}["code"] == 404:
        retry_later(site)
"""


def run_hunt(operator, *options):
    return main(["hunt", "--operator", str(operator), str(EXAMPLES), *options, "--no-save"])


@pytest.mark.slow
@pytest.mark.parametrize(
    ("sent", "name"),
    [
        (("GET", "/api/v1/namespaces/default/secrets/login"), "Secret default/login"),
        (("POST", "/api/v1/namespaces/a/secrets", {"metadata": {"name": "b"}}), "Namespace a"),
        (
            ("POST", "/apis/serving.example.com/v1/namespaces/default/services", {"a": 1}),
            "CustomResourceDefinition services.serving.example.com",
        ),
    ],
)
def test_retries_for_an_object_that_the_manifests_lack_are_no_violation(tmp_path, sent, name):
    with pytest.raises(BadInput, match=f"does not find {name}; add what it needs"):
        run_creation_scenario(hunt_for(tmp_path, retrying_operator_source(sent)))


@pytest.mark.slow
@pytest.mark.parametrize(
    ("name", "then", "is_awaited"),
    [
        ("login", "set_status(site, phase='Failed')", True),
        ("login", "ask('POST', MAPS, child(site, 'defaults'))", False),
        ("login-2", "pass", False),
    ],
)
def test_an_object_that_is_read_once_and_logged_as_missing_is_awaited(
    tmp_path, name, then, is_awaited
):
    source = f"""{KOPF_LIKE}
asked = []
def reconcile(site):
    if not asked:
        asked.append(ask("GET", SECRETS + "/login"))
        print("ERROR cannot read Secret '{name}'", flush=True)
        {then}
    retry_later(site)
"""
    hunt = hunt_for(tmp_path, source)
    if is_awaited:
        with pytest.raises(BadInput, match="does not find Secret default/login; add what it needs"):
            run_creation_scenario(hunt)
    else:
        assert run_creation_scenario(hunt).cluster.broken == ("operator_eventually_stops_writing",)


@pytest.mark.slow
def test_retries_for_a_missing_object_are_a_violation_on_request(tmp_path):
    hunt = hunt_for(
        tmp_path, retrying_operator_source(("GET", "/api/v1/nodes/none")), invariants=[RESTS]
    )
    assert run_creation_scenario(hunt).cluster.broken == (RESTS,)


@pytest.mark.slow
def test_an_optional_object_does_not_excuse_other_writes(tmp_path):
    source = f"""{KOPF_LIKE}
def reconcile(site):
    ask("GET", f"{{MAPS}}/optional")
    note(site, labels={{"seen": str(int(time.time()))}})
"""
    assert run_creation_scenario(hunt_for(tmp_path, source)).cluster.broken == (RESTS,)


@pytest.mark.costly
@pytest.mark.usefixtures("no_nodes")
def test_pass_lists_objects_that_were_never_found(tmp_path, capsys, monkeypatch):
    source = """
    def reconcile(site):
        ask("GET", f"{SECRETS}/optional")
        if ask("GET", f"{MAPS}/own")["code"] == 404:
            ask("POST", MAPS, child(site, "own"))
    """
    monkeypatch.chdir(tmp_path)
    assert run_hunt(write_operator_file(tmp_path, source).stem, "--steps", "1") == 0
    assert "did not find Secret default/optional; code" in capsys.readouterr().out


@pytest.mark.slow
@pytest.mark.usefixtures("no_nodes")
def test_operator_that_only_does_bookkeeping_does_not_pass(tmp_path, capsys):
    source = f"""{KOPF_LIKE}
def reconcile(site):
    is_gone = "deletionTimestamp" in site["metadata"]
    note(site, finalizers=[] if is_gone else ["kopf.zalando.org/KopfFinalizerMarker"])
"""
    assert run_hunt(write_operator_file(tmp_path, source), "--steps", "1") == 3
    assert "there was nothing to compare" in capsys.readouterr().out
    hunt = hunt_for(tmp_path, source)
    outcome = hunt.run(OperatorPlan(0, hunt.user.lifecycle()), ())
    assert any(line.endswith("the last finalizer is removed") for line in story_lines(outcome))


@pytest.mark.slow
@pytest.mark.usefixtures("no_nodes")
def test_output_is_shown_only_for_the_counterexample(tmp_path, capfd):
    source = """
    print("starting up")

    def reconcile(site):
        ask("DELETE", f"{SECRETS}/given")
    """
    given = tmp_path / "given.yaml"
    given.write_text("{apiVersion: v1, kind: Secret, metadata: {name: given}}")
    one = ("--findings", "1")
    for options, count in (((), 0), (("--verbose",), 1)):
        assert run_hunt(write_operator_file(tmp_path, source), str(given), *options, *one) == 1
        assert "".join(capfd.readouterr()).count("starting up") == count


@pytest.mark.slow
def test_a_package_with_the_name_of_a_standard_module_is_explained(tmp_path, capsys, monkeypatch):
    (tmp_path / "selectors.py").write_text("raise SystemExit(9)")  # must not be imported
    monkeypatch.chdir(tmp_path)
    (package := tmp_path / "operator").mkdir()
    (package / "__init__.py").touch()
    (package / "main.py").write_text("from . import handlers")
    assert run_hunt(package / "main.py") == 2
    assert "cannot import the folder 'operator' as a package" in capsys.readouterr().err


def test_a_retry_loop_is_printed_once(capsys):
    print_timeline(list(enumerate(["start", *["try", "fail"] * 5, "end", "end"])))
    lines = [line.partition(" s  ")[2] for line in capsys.readouterr().out.splitlines()]
    assert lines == ["start", "try", "fail", "(the last 2 lines repeat 4 more times)", "end", "end"]


def test_a_retry_loop_that_counts_its_attempts_is_printed_once(capsys):
    errors = [f"the operator logs an error: attempt #{each}/9 failed" for each in range(1, 10)]
    others = [f"the operator logs an error: member {each} failed" for each in range(3)]
    print_timeline(list(enumerate([*errors, *others])))
    lines = [line.partition(" s  ")[2] for line in capsys.readouterr().out.splitlines()]
    assert lines == [errors[0], "(the last line repeats 8 more times)", *others]


@pytest.mark.slow
@pytest.mark.usefixtures("no_nodes")
def test_an_unreachable_application_is_not_blamed_on_the_budget(tmp_path, capsys):
    source = """
    def reconcile(site):
        ask("POST", MAPS, child(site, "home"))
        try:
            HTTPConnection("broker.example.test").request("GET", "/")
        except OSError:
            pass
    """
    assert run_hunt(write_operator_file(tmp_path, source), "--steps", "1") == 3
    output = capsys.readouterr().out
    assert "cannot resolve broker.example.test" in output and "mock_http" in output
    assert "larger budget" not in output and "the hunt ended first" not in output


@pytest.mark.costly
def test_a_kopf_module_without_resource_handlers_is_explained(tmp_path, capsys):
    pytest.importorskip("kopf", reason="pip install kopf")
    (path := tmp_path / "app.py").write_text("import kopf\n@kopf.on.startup()\ndef go(**_): pass")
    assert run_hunt(path) == 2
    assert "registers no handler for a resource; import the modules" in capsys.readouterr().err


def test_handler_state_is_bookkeeping_under_any_prefix():
    prefix = "metadata.annotations.example.com"
    progress = '{"started": "2026-01-01", "retries": 1, "success": false, "failure": false}'
    retry = [(f"{prefix}/on_create", None, progress), (f"{prefix}/touch-dummy", "now", None)]
    assert is_kopf_bookkeeping(retry)
    assert not is_kopf_bookkeeping([(f"{prefix}/backup", None, '{"started": "2026-01-01"}')])


@pytest.mark.costly
def test_a_hunt_without_findings_names_its_faults_and_times(capsys):
    run_hunt(EXAMPLES / "websites.py", "--faults", "crash", "--steps", "3000")
    assumed = "assumed, unless declared: start-up 0 s, shutdown 3 s"
    assert f"faults injected: crash; {assumed}" in capsys.readouterr().out
