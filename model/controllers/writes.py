"""Sends the writes that a reconcile has planned."""

from __future__ import annotations

from collections.abc import Iterable
from typing import Any

from wavetank.model.apiserver.requests import Request, Response
from wavetank.model.client.effects import Effect, is_error_except_not_found
from wavetank.model.program import Program


def send_writes(writes: Iterable[Request]) -> Program[Effect, Any, Response | None]:
    """Send the writes in order. Stop at the first error other than NotFound, and return it."""
    for write in writes:
        response: Response = yield write
        if is_error_except_not_found(response):
            return response
    return None
