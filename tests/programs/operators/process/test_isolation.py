"""Namespaces for a run. Connections go only to listeners of these tests, on 127.0.0.1."""

import encodings.idna  # noqa: F401 (an unprivileged fork may be unable to read it)
import os
import socket
import subprocess
import tempfile
from pathlib import Path

import pytest

from wavetank.programs.processes import isolation
from wavetank.programs.processes.host_loopback import RefusedConnections
from wavetank.programs.processes.isolation import LinuxNamespaces, prepare_isolation
from wavetank.programs.processes.launcher import is_listening

pytestmark = pytest.mark.skipif(
    bool(isolation.isolation_unavailable_reason()), reason="the system allows no namespaces"
)
NOBODY = 65534


@pytest.fixture(params=["as it is", "unprivileged"])
def in_fork(request):
    """Return a function that runs a check in a fork, which may enter a user namespace."""

    def run(check):
        reader, writer = os.pipe()
        if (pid := os.fork()) == 0:
            try:
                os.chdir("/")
                if request.param == "unprivileged" and os.geteuid() == 0:
                    os.setgid(NOBODY)
                    os.setuid(NOBODY)
                    isolation.call_libc("prctl", 4, 1)  # PR_SET_DUMPABLE, which setuid has cleared
                with tempfile.TemporaryDirectory(dir="/tmp") as folder:
                    os.write(writer, repr(check(Path(folder))).encode())
            except BaseException as error:
                os.write(writer, repr(error).encode())
            finally:
                os._exit(0)
        os.close(writer)
        os.waitpid(pid, 0)
        with os.fdopen(reader) as pipe:
            result = pipe.read()
        if "cannot enter a user namespace" in result:
            pytest.skip("the system allows no unprivileged user namespaces")
        return result

    return run


def test_a_run_has_its_own_loopback_and_no_other_interface(in_fork):
    def check(_):
        prepare_isolation()
        with socket.create_server(("127.0.0.1", 0)) as outer:
            port = outer.getsockname()[1]
            with (namespaces := LinuxNamespaces()).entered():
                seen = [namespaces.is_isolated, is_listening(port)]
                with socket.create_server(("127.0.0.1", port)):
                    seen.append(is_listening(port))
                seen.append(Path("/proc/thread-self/net/route").read_text().count("\n") <= 1)
            return [*seen, is_listening(port)]

    assert in_fork(check) == "[True, False, True, True, True]"


def test_only_refused_connections_are_observed(in_fork):
    def check(_):
        prepare_isolation()
        with LinuxNamespaces().entered():
            (refused := RefusedConnections()).observe()
            with socket.create_server(("127.0.0.1", 9000)):
                seen = [is_listening(9000), is_listening(9001)]
            return [*seen, *refused.take_ports(), *refused.take_ports()]

    assert in_fork(check) == "[True, False, 9001]"


@pytest.mark.parametrize("is_abstract", [False, True])
def test_a_unix_socket_of_the_host_is_hidden(in_fork, is_abstract):
    def check(folder):
        address = f"\0{folder}" if is_abstract else str(folder / "an agent")

        def is_reached():
            with socket.socket(socket.AF_UNIX) as client:
                return client.connect_ex(address) == 0

        with socket.create_server(address, family=socket.AF_UNIX):
            before = is_reached()
            prepare_isolation()
            (namespaces := LinuxNamespaces()).mount({folder / "volume": folder}, [folder])
            with namespaces.entered():
                inside = is_reached()
            return [before, inside, is_abstract or is_reached()]

    assert in_fork(check) == "[True, False, True]"


def test_mounts_reach_children_and_leave_the_host_unchanged(in_fork):
    def check(folder):
        prepare_isolation()
        for name in ("volume", "empty", "hidden"):
            (folder / name).mkdir()
        (folder / "volume/key").write_text("a")
        (folder / "hidden/old").write_text("b")
        top = Path(f"/{folder.name}")
        mounts = {
            top / "certs": folder / "volume",
            top / "certs/inner/file": folder / "volume/key",
            folder / "hidden": folder / "volume",
            Path("/tmp"): folder / "empty",
        }
        script = f"cat {top}/certs/key {top}/certs/inner/file; ls {folder}/hidden; : >{folder}.new"
        (namespaces := LinuxNamespaces()).mount(mounts, [folder])
        with namespaces.entered():
            output = subprocess.check_output(["/bin/sh", "-c", script], text=True)
        return output.split(), top.exists(), Path(f"{folder}.new").exists(), str(Path.cwd())

    assert in_fork(check) == "(['aainner', 'key'], False, False, '/')"
