"""HTTPS server on 127.0.0.1 for the webhooks that a real API server calls, each under its name."""

from __future__ import annotations

import json
import ssl
import time
from base64 import b64encode
from collections.abc import Callable, Iterator
from contextlib import contextmanager, suppress
from http.server import ThreadingHTTPServer
from pathlib import Path
from typing import Any

from wavetank.core.servers.http_handler import QuietRequestHandler
from wavetank.model.api.json_mapping import freeze, thaw
from wavetank.model.apiserver.admission.simulated_webhooks import NoResponse
from wavetank.selftest.conformance.kubernetes.record.real_server import (
    RealApiServer,
    serve_in_thread,
)
from wavetank.selftest.conformance.kubernetes.webhooks import WEBHOOKS


class _AdmissionReviewHandler(QuietRequestHandler):
    def do_POST(self) -> None:  # noqa: N802
        review = json.loads(self.read_body())
        request = review.pop("request")
        verdict: Any = WEBHOOKS[self.path[1:].partition("?")[0]].answer(freeze(request))
        if isinstance(verdict, NoResponse):
            time.sleep((verdict.after or 0) + 0.2)
            verdict = verdict.late
        status = {"message": verdict.message, "reason": verdict.reason, "code": verdict.code}
        answer = {"uid": request["uid"], "allowed": verdict.allowed, "status": status}
        if review["kind"] == "ConversionReview":
            version = {"apiVersion": request["desiredAPIVersion"]}
            answer["convertedObjects"] = [each | version for each in request["objects"]]
            answer["result"] = status | {"status": "Success" if verdict.allowed else "Failure"}
        if verdict.patch:
            patch = b64encode(json.dumps(thaw(verdict.patch)).encode()).decode()
            answer |= {"patch": patch, "patchType": "JSONPatch"}
        body = json.dumps(review | {"response": answer}).encode()
        with suppress(OSError):  # the API server has timed out
            self.respond(200, "application/json", body)


@contextmanager
def serve_webhooks(
    server: RealApiServer, handler: Callable[..., QuietRequestHandler] = _AdmissionReviewHandler
) -> Iterator[dict[str, str]]:
    """Serve the webhooks with the API server's certificate. Yields the values of ``HOOKS``,
    ``BUNDLE`` and ``NO_SERVER``.
    """
    certificate = Path(server.certificate)
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    context.load_cert_chain(certificate, certificate.with_suffix(".key"))
    hooks = ThreadingHTTPServer(("127.0.0.1", 0), handler)
    hooks.socket = context.wrap_socket(hooks.socket, server_side=True)
    with serve_in_thread(hooks):
        bundle = b64encode(certificate.read_bytes()).decode()
        url = f"https://127.0.0.1:{hooks.server_port}"
        yield {"HOOKS": url, "BUNDLE": bundle, "NO_SERVER": server.refusing_url}
