"""The requests and errors of etcd's v2 API (server/etcdserver/api/v2http/client.go, v2error)."""

from __future__ import annotations

import posixpath
from collections.abc import Mapping
from enum import Enum
from urllib.parse import parse_qsl, unquote

from attrs import frozen

from wavetank.http_api.handler import IncomingRequest

KEYS_PATH = "/v2/keys"

_TRUE = ("1", "t", "T", "true", "True", "TRUE")
_FALSE = ("0", "f", "F", "false", "False", "FALSE")


class Problem(Enum):
    """An error's code, its HTTP status and its message."""

    KEY_NOT_FOUND = 100, 404, "Key not found"
    COMPARE_FAILED = 101, 412, "Compare failed"
    NOT_A_FILE = 102, 403, "Not a file"
    NOT_A_DIRECTORY = 104, 400, "Not a directory"
    KEY_EXISTS = 105, 412, "Key already exists"
    ROOT_IS_READ_ONLY = 107, 400, "Root is read only"
    DIRECTORY_NOT_EMPTY = 108, 403, "Directory not empty"
    PREV_VALUE_REQUIRED = 201, 400, "PrevValue is Required in POST form"
    BAD_TTL = 202, 400, "The given TTL in POST form is not a number"
    BAD_INDEX = 203, 400, "The given index in POST form is not a number"
    INVALID_FIELD = 209, 400, "Invalid field"
    VALUE_ON_REFRESH = 211, 400, "Value provided on refresh"
    TTL_REQUIRED = 212, 400, "A TTL must be provided on refresh"
    INTERNAL = 300, 500, "Raft Internal Error"
    INDEX_CLEARED = 401, 400, "The event in requested index is outdated and cleared"


class KeysError(Exception):
    """etcd's error: a ``problem``, its ``cause``, and the store's ``index`` or 0."""

    def __init__(self, problem: Problem, cause: str, index: int = 0) -> None:
        super().__init__(problem, cause, index)
        self.problem = problem
        self.cause = cause
        self.index = index


@frozen
class KeysRequest:
    """A request for ``key``, with the parameters of the API. An index of 0 stands for none."""

    method: str
    key: str
    value: str
    ttl: int | None
    prev_exist: bool | None
    prev_value: str
    prev_index: int
    wait_index: int
    is_directory: bool
    is_recursive: bool
    is_watch: bool
    is_stream: bool
    needs_quorum: bool
    is_refresh: bool
    omits_value: bool

    @property
    def is_read(self) -> bool:
        """Whether the request is a read or a watch."""
        return self.method in ("GET", "HEAD")

    @property
    def has_compare(self) -> bool:
        """Whether the request depends on the key's value or index."""
        return bool(self.prev_value or self.prev_index)


def form_of(request: IncomingRequest) -> dict[str, str]:
    """Return the parameters. The body's take precedence, and then the first of each name."""
    is_form = request.headers.get("content-type", "").startswith("application/x-www-form-urlenc")
    body = request.body if is_form and request.method in ("PUT", "POST") else b""
    form: dict[str, str] = {}
    for text in (body.decode(errors="replace"), request.target.partition("?")[2]):
        for name, value in parse_qsl(text, keep_blank_values=True):
            form.setdefault(name, value)
    return form


def key_of(request: IncomingRequest) -> str:
    """Return the key in the path, such as ``/locks/a``."""
    path = unquote(request.target.partition("?")[0]).removeprefix(KEYS_PATH)
    return posixpath.normpath(f"/{path.lstrip('/')}")


def parse_request(method: str, key: str, form: Mapping[str, str]) -> KeysRequest:
    """Return the request, or raise ``KeysError`` (``parseKeyRequest``)."""
    request = KeysRequest(
        method,
        key,
        form.get("value", ""),
        prev_index=_number(form, "prevIndex", Problem.BAD_INDEX),
        wait_index=_number(form, "waitIndex", Problem.BAD_INDEX),
        is_recursive=_flag(form, "recursive"),
        is_watch=_flag(form, "wait"),
        is_directory=_flag(form, "dir"),
        needs_quorum=_flag(form, "quorum"),
        is_stream=_flag(form, "stream"),
        prev_value=form.get("prevValue", ""),
        omits_value=_flag(form, "noValueOnSuccess"),
        ttl=_number(form, "ttl", Problem.BAD_TTL) if form.get("ttl") else None,
        prev_exist=_flag(form, "prevExist") if "prevExist" in form else None,
        is_refresh=_flag(form, "refresh"),
    )
    if request.is_watch and method != "GET":
        raise KeysError(Problem.INVALID_FIELD, '"wait" can only be used with GET requests')
    if form.get("prevValue") == "":
        raise KeysError(Problem.PREV_VALUE_REQUIRED, '"prevValue" cannot be empty')
    if request.is_refresh and request.value:
        raise KeysError(Problem.VALUE_ON_REFRESH, "A value was provided on a refresh")
    if request.is_refresh and request.ttl is None:
        raise KeysError(Problem.TTL_REQUIRED, "No TTL value set")
    return request


def _number(form: Mapping[str, str], name: str, problem: Problem) -> int:
    text = form.get(name, "0")
    if not (text.isascii() and text.isdecimal() and len(text) <= 20 and int(text) < 2**64):
        raise KeysError(problem, f'invalid value for "{name}"')
    return int(text)


def _flag(form: Mapping[str, str], name: str) -> bool:
    text = form.get(name, "false")
    if text not in (*_TRUE, *_FALSE):
        spelling = name if name in ("prevExist", "refresh") else f'"{name}"'
        raise KeysError(Problem.INVALID_FIELD, f"invalid value for {spelling}")
    return text in _TRUE
