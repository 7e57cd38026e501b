"""A procedure can start a child process, but the simulated server answers no child."""

import multiprocessing
import subprocess
import sys

import pytest

from tests.stateful.concurrency import machines
from tests.stateful.concurrency.machines import summary_of
from tests.stateful.libraries.machines import CONFIG_MAPS, Etcd, Kube, request
from tests.support.real_programs import require_program
from wavetank.stateful.guard.simulated_address import server_url
from wavetank.stateful.runtime.callers import NotSimulated

pytestmark = [pytest.mark.slow, pytest.mark.filterwarnings("ignore:.*multi-threaded.*fork")]

REFUSAL = r"\.py:\d+: a child process has sent a request"


def run_in_fork(function):
    child = multiprocessing.get_context("fork").Process(target=function)
    child.start()
    child.join()
    return child.exitcode


def test_a_child_that_needs_no_cluster_runs():
    def go(self):
        self.prepare()
        assert run_in_fork(lambda: None) == 0
        assert self.write(subprocess.check_output(["echo", "1"], text=True).strip()) == 200
        assert self.stored() == "1"

    summary_of(go, Kube)


def run_kubectl(self):
    subprocess.run([require_program("kubectl"), "get", "--raw", CONFIG_MAPS], capture_output=True)


def run_script(self):
    script = f"import urllib.request as r; r.urlopen('{self.api_url}{CONFIG_MAPS}')"
    subprocess.run([sys.executable, "-S", "-c", script], capture_output=True)


def write_in_fork(self):
    run_in_fork(lambda: self.write("2"))


def delete_with_the_built_in_client_in_fork(self):
    run_in_fork(lambda: self.kubectl.delete("deployment/web"))


@pytest.mark.parametrize(
    "start_child", [run_kubectl, run_script, write_in_fork, delete_with_the_built_in_client_in_fork]
)
def test_the_request_of_a_child_is_an_error_even_if_its_exit_code_is_ignored(start_child):
    def go(self):
        self.prepare()
        self.write("1")
        start_child(self)

    with pytest.raises(NotSimulated, match=REFUSAL):
        summary_of(go, Kube)


def test_a_fork_cannot_write_to_its_copy_of_etcd():
    def go(self):
        self.put("a", "1")
        run_in_fork(lambda: self.put("a", "2"))
        assert self.get("a") == "1"

    with pytest.raises(NotSimulated, match=REFUSAL):
        summary_of(go, Etcd)


def test_the_request_of_a_fork_is_an_error_in_a_test_without_a_server():
    def go(self):
        run_in_fork(lambda: request(server_url(), "GET", CONFIG_MAPS))
        self.run_for(1)

    with pytest.raises(NotSimulated, match=REFUSAL):
        summary_of(go, machines.Kube)
