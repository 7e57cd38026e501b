"""A small client of the cluster's API server. It reads no kubeconfig, so it reaches no other."""

from __future__ import annotations

import http.client
import json
import ssl
import time
from typing import NamedTuple

from tools.real_nodes.processes import in_background
from tools.real_nodes.scenario import Json

ADDRESS, PORT = "10.9.0.1", 6443


class ApiError(Exception):
    """The API server has rejected a request."""


class Change(NamedTuple):
    """A watch event, with the time of its arrival."""

    time: float
    is_removal: bool
    obj: Json


class Api:
    def __init__(self, token: str) -> None:
        self._token = token
        self._tls = self_signed_context()

    def send(self, method: str, path: str, body: Json | None = None) -> Json:
        with self._open(method, path, body) as response:
            result: Json = json.load(response)
        return result

    def read_text(self, path: str) -> str:
        with self._open("GET", path) as response:
            return response.read().decode()

    def items(self, path: str) -> list[Json]:
        return list(self.send("GET", path)["items"])

    def is_ready(self) -> bool:
        try:
            return self.read_text("/readyz") == "ok"
        except OSError, ApiError:
            return False

    def watch(self, path: str, changes: list[Change]) -> None:
        """Append each change of a collection to the list, until the process ends."""

        def follow() -> None:
            while True:  # a new watch begins with the present state
                for line in self._open("GET", f"{path}?watch=1&resourceVersion=0"):
                    event = json.loads(line)
                    if event["type"] != "ERROR":
                        is_removal = event["type"] == "DELETED"
                        changes.append(Change(time.time(), is_removal, event["object"]))

        in_background(follow)

    def _open(self, method: str, path: str, body: Json | None = None) -> http.client.HTTPResponse:
        headers = request_headers(self._token, method) | {"Connection": "close"}
        connection = http.client.HTTPSConnection(ADDRESS, PORT, context=self._tls)
        connection.request(method, path, json.dumps(body) if body else None, headers)
        response = connection.getresponse()
        if response.status >= 300:
            raise ApiError(f"{method} {path}: {response.read().decode()}")
        return response


def self_signed_context() -> ssl.SSLContext:
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
    context.check_hostname = False
    context.verify_mode = ssl.CERT_NONE
    return context


def request_headers(token: str, method: str) -> dict[str, str]:
    content = "merge-patch+json" if method == "PATCH" else "json"
    return {"Authorization": f"Bearer {token}", "Content-Type": f"application/{content}"}


def collection_path(obj: Json, namespace: str) -> str:
    prefix = "api" if obj["apiVersion"] == "v1" else "apis"
    return f"/{prefix}/{obj['apiVersion']}/namespaces/{namespace}/{obj['kind'].lower()}s"


def has_ready_condition(obj: Json) -> bool:
    conditions = obj.get("status", {}).get("conditions", ())
    return any(each["type"] == "Ready" and each["status"] == "True" for each in conditions)
