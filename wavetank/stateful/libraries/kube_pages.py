"""Lets the continue tokens of a library's paginated lists expire."""

from __future__ import annotations

from wavetank.http_api.handler import IncomingRequest, ServerResponse, from_model_response
from wavetank.model.api.json_text import parse_json_object
from wavetank.model.apiserver.body_decoding import Unreadable
from wavetank.model.apiserver.listing import COMPACTION_SECONDS, expired_list_response
from wavetank.model.apiserver.options import decode_continue_token, parse_query


class ContinueTokens:
    """The tokens of one run. Each lasts for the shortest time that a real server guarantees."""

    def __init__(self) -> None:
        self._current_at: dict[int, float] = {}

    def answer(
        self, request: IncomingRequest, response: ServerResponse, now: float
    ) -> ServerResponse:
        """Return the model's response to a list, or 410 if the request's token has expired."""
        query = parse_query(request.target.partition("?")[2])
        if response.code != 200 or not (query.get("limit") or query.get("continue")):
            return response
        revision, start = _position(query.get("continue", ""))
        if revision:
            has_expired = now - self._current_at.get(revision, now) > COMPACTION_SECONDS
            return from_model_response(expired_list_response(start)) if has_expired else response
        page = parse_json_object(response.content.decode()) or {}
        if token := page.get("metadata", {}).get("continue"):
            self._current_at[_position(token)[0]] = now
        return response


def _position(token: str) -> tuple[int, str]:
    """Return the revision and the last key of a token. The revision 0 is the present one."""
    try:
        return decode_continue_token(token)
    except Unreadable:
        return 0, ""
