"""The report of a launcher shows what has decided its result, and blames nothing else."""

import pytest

from tests.plugin.functions.projects import run_project

pytestmark = pytest.mark.slow

PROJECT = """
    from concurrent.futures import ThreadPoolExecutor
    from contextlib import suppress
    from functools import partial
    import weakref
    from kubernetes import client, config

    POD = {"restartPolicy": "Never", "containers": [{"name": "main", "image": "etl:1"}]}
    JOB = {
        "apiVersion": "batch/v1",
        "kind": "Job",
        "metadata": {"name": "etl"},
        "spec": {"activeDeadlineSeconds": 12, "template": {"spec": POD}},
    }

    @pytest.fixture
    def core(tank):
        config.load_kube_config()
        return client.CoreV1Api()

    def create_namespace_if_missing(core, name):
        try:
            core.read_namespace_status(name)
        except client.ApiException:
            core.create_namespace({"metadata": {"name": name}})

    def test_failed_after_a_handled_error(tank, core):
        create_namespace_if_missing(core, "jobs")
        raise KeyError("unrelated")

    def test_failed_after_an_ignored_error(tank, core):
        with suppress(client.ApiException):
            core.read_namespaced_config_map("settings", "default")
        create_namespace_if_missing(core, "jobs")
        raise KeyError("settings")

    def label(core, name, **metadata):
        metadata |= {"name": name, "labels": {"team": "a"}}
        with suppress(client.ApiException):
            core.patch_namespace(name, {"metadata": metadata})

    def test_failed_after_an_ignored_conflict(tank, core):
        core.create_namespace({"metadata": {"name": "jobs"}})
        label(core, "jobs", resourceVersion="1")
        assert "team" in core.read_namespace("jobs").metadata.labels

    def test_failed_after_a_retried_conflict(tank, core):
        core.create_namespace({"metadata": {"name": "jobs"}})
        label(core, "jobs", resourceVersion="1")
        label(core, "jobs")
        raise KeyError("unrelated")

    def test_failed_in_the_threads_of_a_library(tank, core):
        with ThreadPoolExecutor() as pool:
            pods = pool.submit(core.list_namespaced_pod, "default").result()
        assert pods.items

    @pytest.mark.tank(durations={"run": 600})
    def test_failed_while_the_pod_stops(tank, core):
        assert tank.kubectl.create(JOB)
        time.sleep(20)
        job = client.BatchV1Api().read_namespaced_job("etl", "default")
        assert job.status.active or "Failed" in [each.type for each in job.status.conditions]

    def test_passed_with_the_probe_times_of_a_job(tank, core):
        assert tank.kubectl.create(JOB)
        time.sleep(60)
        conditions = client.BatchV1Api().read_namespaced_job("etl", "default").status.conditions
        assert conditions
        assert all(each.last_probe_time == each.last_transition_time for each in conditions)

    class Session:
        def __init__(self, core):
            self.close = partial(core.create_namespace, {"metadata": {"name": "closed"}})

    class OwnSession(Session):
        def __del__(self):
            self.close()

    class LibrarysSession(Session):
        def __init__(self, core):
            super().__init__(core)
            weakref.finalize(self, self.close)

    @pytest.fixture(params=[OwnSession, LibrarysSession])
    def open_session(request, core):
        return request.param(core)

    def test_passed_with_a_finalizer_that_sends_a_request(tank, core, open_session):
        assert "closed" not in [each.metadata.name for each in core.list_namespace().items]

    def test_passed_and_leaves_nothing(tank, hits):
        assert tank.kubectl.delete("configmap/hits")
        assert not tank.state.objects("ConfigMap")
        assert not tank.state.objects("Job")
"""


@pytest.fixture(scope="module")
def session(tmp_path_factory):
    return run_project(tmp_path_factory.mktemp("launcher"), PROJECT)


@pytest.mark.costly
def test_each_test_has_the_outcome_in_its_name(session):
    session.assert_named_outcomes()
    assert "PytestUnraisableExceptionWarning" not in session.output


@pytest.mark.costly
def test_an_error_is_no_cause_once_a_request_about_its_object_has_succeeded(session):
    assert "last failed call" not in session.reports["test_failed_after_a_handled_error"]
    report = session.reports["test_failed_after_an_ignored_error"]
    assert "last failed call: api.get(configmaps/settings)" in report


@pytest.mark.costly
def test_only_another_write_handles_a_change_that_has_failed(session):
    report = session.reports["test_failed_after_an_ignored_conflict"]
    assert "last failed call: api.patch(namespaces/jobs)" in report
    assert "last failed call" not in session.reports["test_failed_after_a_retried_conflict"]


@pytest.mark.costly
def test_the_calls_of_a_librarys_thread_name_the_thread(session):
    assert ", thread 1), line " in session.reports["test_failed_in_the_threads_of_a_library"]


@pytest.mark.costly
def test_a_job_shows_why_it_is_about_to_fail(session):
    report = session.reports["test_failed_while_the_pod_stops"]
    assert "failed=1, terminating=1, FailureTarget (DeadlineExceeded)" in report


@pytest.mark.costly
def test_a_margin_names_the_workloads_that_the_test_creates(session):
    report = session.reports["test_failed_while_the_pod_stops"]
    assert "if each new workload stops in under" in report


@pytest.mark.costly
def test_a_query_for_objects_that_have_been_deleted_is_not_doubtful(session):
    assert "never matched an object: objects(ConfigMap)" not in session.output
    assert "never matched an object: objects(Job)" in session.output
