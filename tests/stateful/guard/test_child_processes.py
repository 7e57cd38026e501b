"""A child process gets the simulation's kubeconfig, and its request there is an error."""

import multiprocessing
import os
import subprocess
import sys
import threading
from concurrent.futures import (
    BrokenExecutor,
    InterpreterPoolExecutor,
    ProcessPoolExecutor,
    ThreadPoolExecutor,
)
from contextlib import suppress
from pathlib import Path
from urllib.request import urlopen

import pytest

from tests.stateful.concurrency import machines
from tests.stateful.concurrency.machines import once, summary_of
from tests.support.real_programs import require_program
from tests.support.stand_ins import write_users_kubeconfig
from wavetank.stateful.guard.scope import guarding
from wavetank.stateful.runtime.callers import NotSimulated

pytestmark = pytest.mark.slow

CHILD = r"test_child_processes.py:\d+: a child process .* tank_cluster"


@pytest.fixture
def delete():
    return [require_program("kubectl"), "delete", "--raw", "/api/v1/namespaces/default"]


@pytest.mark.parametrize("check", [True, False])
def test_kubectl_in_a_procedure_is_neither_a_pass_nor_a_counterexample(cluster, delete, check):
    def go(self):
        subprocess.run(delete, check=check, capture_output=True)
        self.run_for(1)

    with pytest.raises(NotSimulated, match=CHILD):
        summary_of(go, machines.Kube)


def test_an_environment_of_its_own_gets_the_default_too(cluster, delete, monkeypatch):
    monkeypatch.setenv("KUBECONFIG", str(cluster.kubeconfig))
    for environment in (dict(os.environ), {"HOME": os.environ["HOME"]}):
        with pytest.raises(NotSimulated, match=CHILD), guarding():
            done = subprocess.run(delete, env=environment, capture_output=True, text=True)
        assert "wavetank: a child process" in done.stderr


@pytest.mark.parametrize(
    "command",
    [
        "{kubectl} --kubeconfig ~/.kube/config",
        '{kubectl} --kubeconfig="$HOME/.kube/config"',
        "KUBECONFIG={file} {kubectl}",
        "{kubectl} --server {url}",
        "{kubectl} --server={address}",
        '{kubectl} --kubeconfig "$HOME"/.kube/config',
        "sh -c 'true && {kubectl} --kubeconfig {file};'",
    ],
)
@pytest.mark.parametrize(
    "run", [lambda text: os.system(text), lambda text: subprocess.run(text, shell=True)]
)
def test_a_command_that_names_the_cluster_is_not_started(cluster, delete, command, run):
    names = {"file": cluster.kubeconfig, "url": cluster.url, "address": cluster.address}
    text = command.format(kubectl=" ".join(delete), **names)
    with pytest.raises(NotSimulated, match=r"starts a process for .* real cluster"), guarding():
        run(text)


def test_a_procedure_must_allow_the_server_of_another_kubeconfig(server, delete, tmp_path):
    def go(self, *allowed):
        self.allow_connections(*allowed)
        subprocess.run([*delete, "--kubeconfig", file], check=True, capture_output=True)

    file = write_users_kubeconfig(tmp_path / "mock", server.url)
    subprocess.run([*delete, "--kubeconfig", file], check=True, capture_output=True)
    server.requests.clear()  # a wrapper of kubectl has asked for the version, and remembers it
    with pytest.raises(NotSimulated, match="allow_connections"):
        once(go)
    assert not server.requests
    once(lambda self: go(self, server.url))
    assert server.requests == ["default"]


def test_a_process_without_requests_runs(cluster):
    with guarding():
        command = iter([sys.executable, "-c", "import os; print(os.environ['NAME'])"])
        assert subprocess.check_output(command, env={b"NAME": b"value"}) == b"value\n"


def fork_and_execute(command, environment):
    if (child := os.fork()) == 0:
        try:
            os.execve(command[0], command, environment)
        finally:
            os._exit(1)
    os.waitpid(child, 0)


def spawn(command, environment):
    os.waitpid(os.posix_spawn(command[0], command, environment), 0)


@pytest.mark.parametrize("start", [fork_and_execute, spawn])
def test_a_start_without_subprocess_is_checked_too(cluster, delete, start):
    environment = dict(os.environ)
    with pytest.raises(NotSimulated, match=CHILD), guarding():
        start(delete, environment)
    with pytest.raises(NotSimulated, match="starts a process for"), guarding():
        start([*delete, f"--kubeconfig={cluster.kubeconfig}"], environment)


def test_the_refusal_in_a_fork_fails_the_test(cluster):
    with pytest.raises(NotSimulated, match="your real cluster"), guarding():
        child = multiprocessing.get_context("fork").Process(target=urlopen, args=(cluster.url,))
        child.start()
        child.join()


def test_a_fork_server_passes_on_no_environment_of_another_test(cluster):
    def kubeconfig_of_worker():
        with ProcessPoolExecutor(1, multiprocessing.get_context("forkserver")) as pool:
            return pool.submit(os.getenv, "KUBECONFIG").result()

    for _ in range(2):
        with guarding():
            assert kubeconfig_of_worker() == os.environ["KUBECONFIG"]
        assert kubeconfig_of_worker() is None


def test_a_relative_path_with_a_space_is_found(cluster, delete, tmp_path):
    write_users_kubeconfig(tmp_path / "project/my config", cluster.url)
    with pytest.raises(NotSimulated, match="starts a process for"), guarding():
        subprocess.run([*delete, "--kubeconfig", "my config"], cwd=tmp_path / "project")


@pytest.mark.parametrize("run", [subprocess.run, lambda words: os.system(" ".join(words))])
def test_a_child_gets_the_default_after_the_test_has_removed_it(cluster, delete, run):
    with (
        pytest.raises(NotSimulated, match=CHILD),
        guarding(),
        pytest.MonkeyPatch.context() as patch,
    ):
        patch.delenv("KUBECONFIG")
        run(delete)


def test_a_start_by_a_pools_worker_is_checked(cluster, delete):
    environment = dict(os.environ)
    with pytest.raises(NotSimulated, match=CHILD), guarding(), ThreadPoolExecutor() as pool:
        pool.submit(subprocess.run, delete, env=environment).result()


def test_another_context_is_a_mistake(cluster, delete):
    with pytest.raises(NotSimulated, match="a command names the context prod"), guarding():
        subprocess.run([*delete, "--context=prod"])


def output_of(script, **options):
    return subprocess.check_output(["sh", "-c", script], text=True, **options).split()


def test_a_childs_home_has_everything_but_the_kube_folder(cluster, tmp_path):
    (tmp_path / "notes").write_text("first")
    (tmp_path / "removed").touch()
    with guarding():
        assert output_of("ls -A ~; cat ~/notes") == ["notes", "removed", "first"]
        (tmp_path / "removed").rename(tmp_path / ".new")
        assert output_of("echo second > ~/notes; LC_ALL=C ls -A ~", env={}) == [".new", "notes"]
        assert os.system("test ! -e ~/.kube") == 0
        with ProcessPoolExecutor(1, multiprocessing.get_context("spawn")) as pool:
            assert not (pool.submit(Path.home).result() / ".kube").exists()
        assert os.environ["HOME"] == str(tmp_path)
    assert (tmp_path / "notes").read_text() == "second\n"


def test_what_a_child_creates_or_replaces_in_its_home_is_not_lost(cluster, tmp_path):
    (tmp_path / "token").write_text("old")
    script = "cd; mkdir .cache .kube; echo x > .cache/a; echo new > next; mv next token"
    with guarding():
        output_of(f"{script}; echo mine > .kube/config")
        assert (tmp_path / "token").read_text() == "new\n"
        assert output_of("cat ~/.cache/a") == ["x"] == (tmp_path / ".cache/a").read_text().split()
    assert cluster.url in cluster.kubeconfig.read_text()


def test_no_thread_of_the_guard_precedes_a_fork(monkeypatch):
    def fork():
        threads.append(threading.active_count())
        return 1

    threads = [threading.active_count()]
    monkeypatch.setattr(os, "fork", fork)
    with guarding():
        os.fork()
        assert threads == [threading.active_count() - 1] * 2


def test_a_home_that_leads_to_no_real_cluster_stays(cluster, server, tmp_path):
    own = tmp_path / "own"
    (own / ".kube").mkdir(parents=True)
    with guarding():
        (own / ".kube/config").symlink_to(os.environ["KUBECONFIG"])
        assert output_of("echo $HOME", env={"HOME": own}) == [str(own)]
        write_users_kubeconfig(own / ".kube/prod", server.url)
        assert output_of("ls -A ~", env={"HOME": own}) == []


def test_each_inherited_variable_with_a_kubeconfig_gets_the_default(cluster, monkeypatch):
    monkeypatch.setenv("K8S_AUTH_KUBECONFIG", str(cluster.kubeconfig))
    with guarding():
        assert output_of("echo $K8S_AUTH_KUBECONFIG") == [os.environ["KUBECONFIG"]]


def test_a_kubeconfig_of_any_path_is_not_given_to_a_process(server, delete, tmp_path):
    file = write_users_kubeconfig(tmp_path / "project/prod.yaml", server.url)
    starts = [
        ([*delete, "--kubeconfig", file], None),
        (["sh", "deploy.sh", "prod.yaml"], None),
        (["true"], {"KUBE_CONFIG_PATH": file}),
    ]
    for command, environment in starts:
        with pytest.raises(NotSimulated, match=r"real cluster from .*prod.yaml"), guarding():
            subprocess.run(command, env=environment, cwd=file.parent)
    assert not server.requests


def test_a_new_interpreter_is_refused_even_if_a_pool_hides_the_error():
    def go(self):
        with suppress(BrokenExecutor), InterpreterPoolExecutor(1) as pool:
            pool.submit(int).result()

    with pytest.raises(NotSimulated, match="a new interpreter"):
        once(go)
    with pytest.raises(NotSimulated, match="a new interpreter"), guarding():
        go(None)
