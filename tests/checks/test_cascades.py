"""The table of ``check`` and its findings follow the annotations for load and probes."""

import pytest

from tests.checks.small_inputs import as_text
from tests.stateful.cascade_apps import autoscaler, server
from wavetank.checks.rules.cascades import cascade_behind, check_declared_loads
from wavetank.cli import main
from wavetank.engine.answers import Question
from wavetank.engine.questions import answer_questions
from wavetank.manifests.read import read_manifests_text
from wavetank.search.reduction.object_dependencies import dependency_graph_of

LOAD, NEEDS = "load.wavetank.dev/cpu", "wavetank.dev/probe-needs"


def read(*objects):
    return read_manifests_text([("app.yaml", as_text(objects))])


def spread(name, replicas, annotations=None):
    documents = server(name, replicas, annotations=annotations)
    term = {
        "topologyKey": "kubernetes.io/hostname",
        "labelSelector": {"matchLabels": {"app": name}},
    }
    apart = {"podAntiAffinity": {"requiredDuringSchedulingIgnoredDuringExecution": [term]}}
    documents[0]["spec"]["template"]["spec"]["affinity"] = apart
    return documents


@pytest.mark.costly
@pytest.mark.parametrize("is_large", [False, True])
@pytest.mark.parametrize(
    ("annotations", "cause"),
    [({LOAD: "700m"}, "was overloaded"), ({NEEDS: "cache"}, "which needs cache")],
)
def test_a_service_does_not_share_the_answer_of_its_like(monkeypatch, annotations, cause, is_large):
    monkeypatch.setattr("wavetank.engine.question_clusters.is_large_cluster", lambda _: is_large)
    manifests = read(*spread("aaa", 2), *spread("web", 2, annotations), *server("cache", 1))
    services = ["Service default/aaa", "Service default/web"]
    plain, web = answer_questions(manifests, services=services, questions=[Question.NODE_LOSS])
    assert plain.survives and cascade_behind(plain) is None
    assert not web.survives and cause in " ".join(cascade_behind(web).story)


@pytest.mark.costly
def test_a_start_that_waits_for_itself_is_a_finding(tmp_path, capsys):
    (path := tmp_path / "app.yaml").write_text(
        as_text(server("web", 1, annotations={NEEDS: "web"}))
    )
    main(["check", str(path), "--no-timelines", "--no-patch", "--steps", "1", "--no-save"])
    text = capsys.readouterr().out
    assert "[cascading-failure]" in text and "the start waits for itself" in text
    assert "add your own nodes" not in text


@pytest.mark.parametrize(
    ("scalers", "count"), [([], 1), ([autoscaler(3)], 1), ([autoscaler(4)], 0)]
)
def test_a_load_that_all_pods_cannot_carry_is_a_finding(scalers, count):
    manifests = read(*server(annotations={LOAD: "2"}), *scalers)
    assert len(list(check_declared_loads(manifests))) == count


def test_a_changed_workload_is_checked_with_what_its_probes_need():
    needing = (
        *server("web", annotations={NEEDS: "api"}),
        *server("api", annotations={NEEDS: "db"}),
    )
    graph = dependency_graph_of(read(*needing, *server("db"), *server("other")))
    around = graph.around(["Deployment default/web"])
    assert "Service default/db" in around and "Deployment default/other" not in around
    assert "Deployment default/web" in graph.dependents(["Deployment default/db"])
