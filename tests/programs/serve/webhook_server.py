"""A webhook server on loopback, and a small client for a served cluster."""

import asyncio
import json
import ssl
import threading
from base64 import b64encode
from contextlib import closing, contextmanager
from http.client import HTTPConnection, HTTPSConnection
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from unittest.mock import patch
from urllib.parse import urlsplit

import trustme

from tests.support.clock import HANG_SECONDS


def secret_path(cluster):
    return urlsplit(cluster.url).path


def connect(cluster):
    address = urlsplit(cluster.url).netloc
    if not cluster.authority:
        return HTTPConnection(address, timeout=HANG_SECONDS)
    context = ssl.create_default_context(cadata=cluster.authority)
    return HTTPSConnection(address, timeout=HANG_SECONDS, context=context)


def send_request(cluster, method, path, body=None, **headers):
    """Return the status code, the JSON body and the headers of a response."""
    return send_to_port(cluster, method, secret_path(cluster) + path, body, **headers)


def send_to_port(cluster, method, path, body=None, **headers):
    """Send a request to the bare host and port."""
    media = "application/merge-patch+json" if method == "PATCH" else "application/json"
    with closing(connect(cluster)) as connection:
        content = None if body is None else json.dumps(body)
        connection.request(method, path, content, {"Content-Type": media, **headers})
        response = connection.getresponse()
        return response.status, json.load(response), response.headers


def patch_response(*operations, **more):
    patch = b64encode(json.dumps(operations).encode()).decode()
    return {"allowed": True, "patchType": "JSONPatch", "patch": patch, **more}


class Webhooks(ThreadingHTTPServer):
    """Responds with the function that is registered for a path, and logs the requests."""

    daemon_threads = True

    def __init__(self):
        super().__init__(("127.0.0.1", 0), _Handler)
        authority, context = trustme.CA(), ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        authority.issue_cert("127.0.0.1", "hooks.system.svc").configure_cert(context)
        self.socket = context.wrap_socket(self.socket, True, do_handshake_on_connect=False)
        self.bundle = b64encode(authority.cert_pem.bytes()).decode()
        self.functions, self.requests = {}, []

    def handle_error(self, request, client_address):
        """Stay quiet when the API server hangs up."""

    def serve(self, path, function):
        """Register a function from request to response, and return its ``clientConfig``."""
        self.functions[f"/{path}"] = function
        return {"url": f"https://127.0.0.1:{self.server_port}//{path}", "caBundle": self.bundle}


class _Handler(BaseHTTPRequestHandler):
    def do_POST(self):
        review = json.loads(self.rfile.read(int(self.headers["Content-Length"])))
        request, path = review.pop("request"), self.path.partition("?")[0]
        self.server.requests.append((path[1:], request))
        response = {"uid": request["uid"], **self.server.functions[path](request)}
        content = json.dumps({**review, "response": response}).encode()
        self.send_response(200)
        self.send_header("Content-Length", str(len(content)))
        self.end_headers()
        self.wfile.write(content)

    def log_message(self, *arguments):
        """Stay quiet."""


@contextmanager
def running_webhooks():
    """Serve webhooks. Only a call with ``timeoutSeconds: 1`` is meant to time out."""

    def timeout(seconds, real=asyncio.timeout):
        return real(HANG_SECONDS if seconds and seconds > 1 else seconds)

    with Webhooks() as server, patch("asyncio.timeout", timeout):
        thread = threading.Thread(target=server.serve_forever, args=(0.02,))
        thread.start()
        try:
            yield server
        finally:
            server.shutdown()
            thread.join()
