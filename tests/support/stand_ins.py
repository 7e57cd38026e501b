"""A server on the loopback address that stands in for a real cluster, a proxy or a mock."""

import json
import os
import select
import socket
import threading
from contextlib import contextmanager
from functools import partial
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer


class _Handler(BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"

    def answer(self):
        self.rfile.read(int(self.headers.get("Content-Length", 0)))
        self.server.requests.append(self.path.partition("?")[0].rpartition("/")[2])
        body = b'{"apiVersion": "v1", "kind": "ConfigMap", "metadata": {"name": "real"}}'
        self.send_response(200)
        self.send_header("Content-Type", "application/json")
        self.send_header("Content-Length", str(len(body)))
        self.end_headers()
        self.wfile.write(body)

    do_GET = do_POST = do_PATCH = do_DELETE = answer  # noqa: N815

    def do_CONNECT(self):
        host, _, port = self.path.rpartition(":")
        assert host == "127.0.0.1"
        self.server.requests.append("tunnel")
        with socket.create_connection((host, int(port))) as target:
            self.send_response(200)
            self.end_headers()
            others = {self.connection: target, target: self.connection}
            while data := (source := select.select(others, [], [])[0][0]).recv(2**16):
                others[source].sendall(data)
        self.close_connection = True

    def log_message(self, *_):
        pass


@contextmanager
def stand_in(tls=None):
    """Yield a server with its ``url``, and the last part of each path in ``requests``."""
    with ThreadingHTTPServer(("127.0.0.1", 0), _Handler) as server:
        if tls is not None:
            server.socket = tls.wrap_socket(server.socket, server_side=True)
        server.requests = []
        server.handle_error = lambda *_: None  # a refused client only closes its connection
        server.address = f"127.0.0.1:{server.server_port}"
        server.url = f"{'https' if tls else 'http'}://{server.address}"
        threading.Thread(target=partial(server.serve_forever, 0.01), daemon=True).start()
        try:
            yield server
        finally:
            server.shutdown()


def write_users_kubeconfig(path, url, **cluster):
    path.parent.mkdir(parents=True, exist_ok=True)
    kubeconfig = {
        "apiVersion": "v1",
        "kind": "Config",
        "current-context": "prod",
        "clusters": [{"name": "prod", "cluster": {"server": url, **cluster}}],
        "users": [{"name": "me", "user": {"token": "invented"}}],
        "contexts": [{"name": "prod", "context": {"cluster": "prod", "user": "me"}}],
    }
    path.write_text(json.dumps(kubeconfig, indent=2))
    return path


def leave_own_environment(monkeypatch, home):
    """Give the test an empty home, and no cluster or proxy of the developer's."""
    for name in tuple(os.environ):
        if name.startswith(("KUBE", "HELM_")) or name.lower().endswith("_proxy"):
            monkeypatch.delenv(name)
    monkeypatch.setenv("HOME", str(home))
