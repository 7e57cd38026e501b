"""Whatever comes in over HTTP gets a Status, or the connection is closed; nothing hangs."""

import json
import socket
from typing import Any
from urllib.parse import urlsplit

import pytest

from tests.programs.serve.webhook_server import secret_path
from tests.support.clock import HANG_SECONDS
from wavetank.programs.serve import Cluster

PODS = "/api/v1/namespaces/default/pods"


def send_raw_bytes(cluster: Cluster, data: bytes) -> bytes:
    """What the server says to these bytes, until it closes the connection or has nothing more."""
    url = urlsplit(cluster.url)
    with socket.create_connection((url.hostname, url.port), timeout=HANG_SECONDS) as connection:
        connection.sendall(data)
        connection.shutdown(socket.SHUT_WR)
        parts = []
        while part := connection.recv(65536):
            parts.append(part)
    return b"".join(parts)


def send_request(
    cluster: Cluster, method: str, path: str, body: bytes = b"", kind: str = "application/json"
) -> tuple[int, Any]:
    """Code and data of the answer to one request."""
    path = secret_path(cluster) + path
    head = f"{method} {path} HTTP/1.1\r\nHost: localhost\r\nContent-Type: {kind}\r\n"
    said = send_raw_bytes(cluster, f"{head}Content-Length: {len(body)}\r\n\r\n".encode() + body)
    top, _, content = said.partition(b"\r\n\r\n")
    return int(top.split()[1]), json.loads(content)


@pytest.mark.parametrize(
    ("method", "path", "code", "reason"),
    [
        ("BREW", PODS, 405, "MethodNotAllowed"),
        ("POST", "/version", 405, "MethodNotAllowed"),
        ("GET", "/api/v1/nosuchthing", 404, "NotFound"),
        ("GET", "/apis/no.such.group/v1/things", 404, "NotFound"),
        ("GET", "//../../etc/passwd", 404, "NotFound"),
        ("GET", f"{PODS}/web/exec", 501, "NotImplemented"),
        ("GET", f"{PODS}?labelSelector=(((", 400, "BadRequest"),
        ("GET", f"{PODS}?limit=x", 400, "BadRequest"),
        ("GET", f"{PODS}?watch=1&resourceVersionMatch=x", 422, "Invalid"),
        ("DELETE", f"{PODS}/nobody", 404, "NotFound"),
    ],
)
def test_invalid_request_is_refused_with_a_reason(
    cluster: Cluster, method: str, path: str, code: int, reason: str
) -> None:
    found, status = send_request(cluster, method, path)
    assert (found, status["kind"], status["reason"]) == (code, "Status", reason)


@pytest.mark.slow
@pytest.mark.parametrize(
    "body",
    [
        b"",
        b"{",
        b"[]",
        b"null",
        b"7",
        b'{"kind": "Pod"}',
        b'{"apiVersion": "v1", "kind": "Pod", "metadata": 3}',
        b'{"apiVersion": "v1", "kind": "Pod", "metadata": {"name": "\\u0000"}}',
        b"\xff\xfe",
        b"\x00\x01",
        b"[" * 100_000,
        b'{"a":' * 50_000 + b"1" + b"}" * 50_000,
        b'{"apiVersion": "v1", "kind": "Pod", "spec": ' + b'{"a":' * 900 + b"1" + b"}" * 901,
        b"1" * 50_000,
    ],
    ids=lambda body: repr(body[:30]),
)
def test_a_body_that_is_no_object_is_refused(cluster: Cluster, body: bytes) -> None:
    code, status = send_request(cluster, "POST", PODS, body)
    assert 400 <= code < 500, status
    assert status["kind"] == "Status" and status["reason"]


def test_lone_surrogate_becomes_the_replacement_character(cluster: Cluster) -> None:
    head = b'{"apiVersion": "v1", "kind": "ConfigMap", "metadata": {"name": "odd"}, "data": '
    body = head + rb'{"a": "\ud800 \ud83d\ude00"}}'
    code, made = send_request(cluster, "POST", "/api/v1/namespaces/default/configmaps", body)
    assert code == 201, made
    assert made["data"] == {"a": "\ufffd \U0001f600"}


@pytest.mark.slow
def test_oversized_body_is_refused_before_it_is_read(cluster: Cluster) -> None:
    code, status = send_request(cluster, "POST", PODS, b" " * (3 * 1024**2 + 1))
    assert (code, status["reason"]) == (413, "RequestEntityTooLarge")


def test_malformed_or_unknown_protobuf_gets_415_suggesting_json(cluster: Cluster) -> None:
    for body in (b"", b"k8s\0", b"k8s\0\x0a\xff", b"k8s\0" + b"\xff" * 30):
        code, status = send_request(
            cluster, "POST", PODS, body, "application/vnd.kubernetes.protobuf"
        )
        assert code == 415 and "application/json" in status["message"], status


@pytest.mark.parametrize(
    "data",
    [
        b"\x16\x03\x01\x02\x00\x01\x00\x01\xfc\x03\x03" + b"\x00" * 50,  # somebody speaks TLS
        b"GET / HTTP/9\r\n\r\n",
        b"nonsense\r\n\r\n",
        b"GET /" + b"a" * 200_000 + b" HTTP/1.1\r\nHost: localhost\r\n\r\n",
        b"POST / HTTP/1.1\r\nHost: localhost\r\nContent-Length: -1\r\n\r\n",
    ],
    ids=["tls", "version", "nonsense", "long", "length"],
)
def test_non_http_input_gets_a_status_and_the_connection_closes(
    cluster: Cluster, data: bytes
) -> None:
    said = send_raw_bytes(cluster, data)
    assert said.startswith(b"HTTP/1.1 4") and b'"kind":"Status"' in said, said[:200]


def test_truncated_request_closes_the_connection(cluster: Cluster) -> None:
    send_raw_bytes(cluster, b"POST / HTTP/1.1\r\nHost: localhost\r\nContent-Length: 10\r\n\r\nab")
    send_raw_bytes(cluster, b"GET / HT")
    assert send_request(cluster, "GET", "/version")[0] == 200


def test_watch_ends_when_its_client_disconnects(cluster: Cluster) -> None:
    head = f"GET {secret_path(cluster)}{PODS}?watch=1 HTTP/1.1\r\nHost: localhost\r\n\r\n"
    assert send_raw_bytes(cluster, head.encode()).startswith(b"HTTP/1.1 200")
    cluster.settle()
    assert cluster.watches == ()
