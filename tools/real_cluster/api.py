"""A JSON client of the real API server, which also notices when a kind that was read changes."""

from __future__ import annotations

import json
import time
from collections.abc import Callable
from contextlib import closing, suppress
from http.client import HTTPException
from threading import Event, Thread
from typing import Any

from wavetank.model.api.kind_table import KINDS
from wavetank.selftest.conformance.kubernetes.record.real_server import RealApiServer

type Json = dict[str, Any]

POLL_SECONDS = 1
"""How often a wait checks its condition while no object changes."""


class Api:
    """A kind is named as in the model: ``Pod``, or ``Website.example.com``."""

    def __init__(self, server: RealApiServer) -> None:
        self._server = server
        self._watches: dict[str, Thread] = {}
        self._changed = Event()

    def send(self, method: str, path: str, body: Json | None = None) -> tuple[int, Json]:
        """Return the status code and the body of the response."""
        text = None if body is None else json.dumps(body)
        with closing(self._server.connect()) as connection:
            response = self._server.request(connection, method, path, text)
            data = response.read()
        return response.status, json.loads(data) if data.startswith(b"{") else {}

    def objects(self, kind: str) -> list[Json]:
        """Return the objects of a kind in all namespaces; none if the kind is not defined."""
        path = self._path(kind)
        if path is None:
            return []
        code, found = self.send("GET", path)
        if code == 404:
            return []
        if code != 200:
            raise RuntimeError(f"GET {path}: {code} {found.get('message')}")
        if kind not in self._watches or not self._watches[kind].is_alive():
            target = f"{path}?watch=true&resourceVersion={found['metadata']['resourceVersion']}"
            watch = Thread(target=self._watch, args=(target,), daemon=True)
            watch.start()
            self._watches[kind] = watch
        for each in found["items"]:
            each["metadata"].pop("managedFields", None)
        type_meta = {"apiVersion": found["apiVersion"], "kind": kind.partition(".")[0]}
        return [type_meta | each for each in found["items"]]

    def get(self, kind: str, namespace: str, name: str) -> Json | None:
        """Return an object, or None. The namespace is ignored for a cluster-scoped kind."""
        for each in self.objects(kind):
            metadata = each["metadata"]
            if metadata["name"] == name and metadata.get("namespace", namespace) == namespace:
                return each
        return None

    def custom_kinds(self) -> dict[str, Json]:
        """Return the spec of each CustomResourceDefinition, by the name of its kind."""
        specs = [each["spec"] for each in self.objects("CustomResourceDefinition")]
        return {f"{each['names']['kind']}.{each['group']}": each for each in specs}

    def wait(self, condition: Callable[[], object], seconds: float) -> bool:
        """Check a condition after each change, and return whether it became true in time."""
        deadline = time.monotonic() + seconds
        while True:
            self._changed.clear()
            if condition():
                return True
            remaining = deadline - time.monotonic()
            if remaining <= 0:
                return False
            self._changed.wait(min(POLL_SECONDS, remaining))

    def _path(self, kind: str) -> str | None:
        if row := KINDS.get(kind):
            return f"/{'apis' if row.group else 'api'}/{row.api_version}/{row.plural}"
        if spec := self.custom_kinds().get(kind):
            version = next(each["name"] for each in spec["versions"] if each["storage"])
            return f"/apis/{spec['group']}/{version}/{spec['names']['plural']}"
        return None

    def _watch(self, target: str) -> None:
        with suppress(OSError, HTTPException), closing(self._server.connect()) as connection:
            connection.timeout = None
            for _ in self._server.request(connection, "GET", target):
                self._changed.set()
