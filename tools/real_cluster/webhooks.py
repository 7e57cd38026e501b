"""Answers the real API server's admission reviews as ``webhook.wavetank/`` annotations say."""

from __future__ import annotations

import json
import time
from collections.abc import Mapping
from contextlib import suppress
from typing import Any

from tools.real_cluster.api import Api, Json
from wavetank.core.servers.http_handler import QuietRequestHandler
from wavetank.model.api.service import SERVICE_NAME_LABEL
from wavetank.model.apiserver.admission.simulated_webhooks import (
    FixedVerdictWebhook,
    InClusterWebhook,
    NoResponse,
    SimulatedWebhook,
    webhook_from_annotations,
)

WEBHOOK_KINDS = ("MutatingWebhookConfiguration", "ValidatingWebhookConfiguration")


def client_config(webhook: Json, server: Mapping[str, str]) -> Json:
    """Return a ``clientConfig`` whose path names the webhook, and its Service if it has one."""
    path = webhook["name"]
    if service := webhook["clientConfig"].get("service"):
        path += f"/{service['namespace']}/{service['name']}"
    return {"url": f"{server['HOOKS']}/{path}", "caBundle": server["BUNDLE"]}


class WebhookHandler(QuietRequestHandler):
    """A webhook that is down closes the connection without a response."""

    def __init__(self, api: Api, *arguments: Any) -> None:
        self._api = api
        super().__init__(*arguments)

    def do_POST(self) -> None:  # noqa: N802
        review = json.loads(self.read_body())
        name, *service = self.path[1:].partition("?")[0].split("/")
        webhook = self._declared(name) or self._default(service)
        if isinstance(webhook, InClusterWebhook) and not self._has_ready_endpoint(service):
            return
        verdict = webhook.answer(())
        if isinstance(verdict, NoResponse):
            if verdict.after is None:
                return
            time.sleep(verdict.after)
            verdict = verdict.late
        status = {"message": verdict.message, "reason": verdict.reason, "code": verdict.code}
        uid = review.pop("request")["uid"]
        review["response"] = {"uid": uid, "allowed": verdict.allowed, "status": status}
        with suppress(OSError):  # the API server has timed out
            self.respond(200, "application/json", json.dumps(review).encode())

    def _declared(self, name: str) -> SimulatedWebhook | None:
        annotations: dict[str, str] = {}
        for kind in WEBHOOK_KINDS:
            for each in self._api.objects(kind):
                annotations.update(each["metadata"].get("annotations", {}))
        return webhook_from_annotations(annotations, name)

    def _default(self, service: list[str]) -> SimulatedWebhook:
        if service and self._api.get("Namespace", "", service[0]):
            return InClusterWebhook()
        return FixedVerdictWebhook()

    def _has_ready_endpoint(self, service: list[str]) -> bool:
        for each in self._api.objects("EndpointSlice"):
            metadata = each["metadata"]
            owner = [metadata["namespace"], metadata.get("labels", {}).get(SERVICE_NAME_LABEL)]
            endpoints = each.get("endpoints") or ()
            if owner == service and any(e["conditions"].get("ready") for e in endpoints):
                return True
        return False
