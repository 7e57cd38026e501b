"""HTTP request handler without I/O: maps a request to a response or a watch stream.

Every input produces either the requested data or a Status with a code and reason. Objects come from
the simulated API server; discovery documents, OpenAPI documents and tables are built here. Only
resource requests become session actions. The other responses change nothing and depend only on the
current CRDs.
"""

from __future__ import annotations

import json
import re
from collections.abc import Iterable, Mapping
from functools import lru_cache
from typing import Any
from urllib.parse import unquote

from attrs import evolve, frozen

from wavetank.model.api.json_text import json_object
from wavetank.model.api.objects import encode_object
from wavetank.model.api.rows import Kind
from wavetank.model.api.schema.tables import RELEASE
from wavetank.model.api.wire import Json, thaw
from wavetank.model.apiserver.options import query_of
from wavetank.model.apiserver.rendering import HttpResponse, failure
from wavetank.model.apiserver.routes import take_apart
from wavetank.model.apiserver.watching import WatchEvent
from wavetank.model.cluster.clients import Call
from wavetank.model.frozen_map import FrozenMap
from wavetank.model.same import Same
from wavetank.serve import discovery, openapi
from wavetank.serve.cells import Column
from wavetank.serve.columns import columns_of
from wavetank.serve.negotiation import DISCOVERY, JSON, Form, form_of
from wavetank.serve.protobuf import Unreadable, json_of
from wavetank.serve.session import Session
from wavetank.serve.tables import metadata_alone, table
from wavetank.support.errors import BadInput

METHODS = ("GET", "HEAD", "POST", "PUT", "PATCH", "DELETE")
HEALTH = ("/healthz", "/livez", "/readyz")
UNSERVED = {
    "log": "containers of the model write no logs",
    "exec": "nothing can be run in a container of the model",
    "attach": "nothing can be run in a container of the model",
    "portforward": "containers of the model listen on no port",
    "proxy": "nothing answers behind the model's API server",
    "token": "there are no tokens, for everybody may do everything without one",
}


WITH_PARTS = ("pods", "nodes", "services", "serviceaccounts")
"""Core resources that have subresources which the model does not support."""


@frozen
class Incoming:
    """An HTTP request as received.

    ``target`` is the path and query. ``headers`` is keyed by lower-case name.
    """

    method: str
    target: str
    headers: Mapping[str, str] = {}
    body: bytes = b""


@frozen
class Answer:
    """An HTTP response: its ``code``, ``content``, ``content_type`` and extra ``headers``.

    ``late`` is the number of seconds by which it is delayed.
    """

    code: int
    content: bytes
    content_type: str = JSON
    headers: tuple[tuple[str, str], ...] = ()
    late: float = 0


@frozen
class Stream:
    """An open watch.

    - ``watch``: its name in the session.
    - ``form``: the format in which its objects are sent.
    - ``include``: the ``includeObject`` policy for table rows.
    - ``seconds``: the timeout that the client requested, or 0 for none.
    """

    watch: str
    form: Form
    include: str = ""
    seconds: int = 0


def refuse(code: int, message: str, reason: str | None = None) -> Answer:
    """Return an error response with a Status body."""
    return _said(failure(code, message, reason))


def _json(code: int, data: Any, content_type: str = JSON) -> Answer:
    return Answer(code, _dumped(data), content_type)


def _dumped(data: Any) -> bytes:
    return json.dumps(data, separators=(",", ":"), ensure_ascii=False).encode()


def _said(response: HttpResponse) -> Answer:
    """Convert the model's response to an :class:`Answer` without changing its format."""
    body = b"" if response.body is None else encoded(response.body)
    return Answer(response.code, body, headers=tuple(response.headers.items()))


def encoded(body: Json) -> bytes:
    """Encode frozen JSON. Results are cached by object identity, also for the items of a list."""
    items = body.get("items") if isinstance(body, FrozenMap) else None
    if not isinstance(items, tuple) or "metadata" not in body:
        return _encoded(Same(body))
    head = _dumped(thaw(body.discard("items")))
    return b'%b,"items":[%b]}' % (head[:-1], b",".join([_encoded(Same(each)) for each in items]))


@lru_cache(maxsize=1024)
def _encoded(body: Same[Json]) -> bytes:
    return _dumped(thaw(body.it))


def handle(session: Session, request: Incoming) -> Answer | Stream:
    """Handle one request and return a response or a watch stream."""
    path, _, query = request.target.partition("?")
    if not request.target.isascii() or not request.target.isprintable():
        return refuse(400, "the address has characters that no address has")
    if request.method not in METHODS:
        return refuse(405, f"the server does not know the method {request.method[:20]!r}")
    accept = request.headers.get("accept", "")
    form = form_of(accept)
    if path == "/openapi/v2" and openapi.PROTOBUF_V2 in accept.replace("@", "."):
        return Answer(200, openapi.protobuf_v2(), openapi.PROTOBUF_V2)
    if form is None:
        return refuse(406, f"only the following media types are served: {JSON}")
    if path in HEALTH or path.startswith(tuple(f"{each}/" for each in HEALTH)):
        return Answer(200, b"ok", "text/plain; charset=utf-8")
    parts = [unquote(part) for part in path.split("/") if part]
    if not _is_of_objects(parts):
        return _document(session, request, parts, form)
    legacy = _OLD_WATCH.match(path)
    if legacy is not None and request.method == "GET":
        path = f"{legacy[1]}{path[legacy.end() :]}".rstrip("/")
        if (parsed := take_apart(path)) and len(parsed.within) == 2:
            path, _, name = path.rpartition("/")
            query = f"fieldSelector=metadata.name%3D{name}&{query}"
        request = evolve(request, target=f"{path}?watch=true&{query}")
    subresource = _of_one_object(parts)
    if subresource in UNSERVED:
        return refuse(501, f"{subresource}: {UNSERVED[subresource]}", "NotImplemented")
    for review in discovery.QUESTIONS:
        if parts[1:] == [*review.api_version.split("/"), review.plural]:
            return _asked_back(review, request)
    return _of_objects(session, request, query, form)


_OLD_WATCH = re.compile(r"(/api/[^/]+/|/apis/[^/]+/[^/]+/)watch/")
"""The legacy ``/watch/`` path prefix, which predates the ``watch`` query parameter."""


def _is_of_objects(parts: list[str]) -> bool:
    """Return whether a path is below a group and version, as opposed to describing the API."""
    return len(parts) > {"api": 2, "apis": 3}.get(parts[0] if parts else "", len(parts))


def _of_one_object(parts: list[str]) -> str:
    """Return the subresource of a core object in the path, such as ``log``, or ""."""
    rest = parts[2:] if parts[0] == "api" else []
    rest = rest[2:] if rest[:1] == ["namespaces"] and len(rest) > 4 else rest
    return rest[2] if len(rest) > 2 and rest[0] in WITH_PARTS else ""


# -- Discovery and OpenAPI documents --------------------------------------------------------------


def _document(session: Session, request: Incoming, parts: list[str], form: Form) -> Answer:
    if request.method not in ("GET", "HEAD"):
        return refuse(405, "the server does not allow this method on the requested resource")
    rows = discovery.rows_with(session.definitions())
    document = _found(rows, parts, form)
    if document is None:
        return refuse(404, "the server could not find the requested resource")
    is_aggregated = document.get("kind") == DISCOVERY
    return _json(200, document, form.content_type if is_aggregated else JSON)


VERSION = {
    "major": RELEASE.partition(".")[0],
    "minor": RELEASE.partition(".")[2],
    "gitVersion": f"v{RELEASE}.0+wavetank",
    "gitCommit": "",
    "gitTreeState": "clean",
    "buildDate": "2026-01-01T00:00:00Z",
    "goVersion": "",
    "compiler": "",
    "platform": "model",
}


def _found(rows: tuple[Kind, ...], parts: list[str], form: Form) -> dict[str, Any] | None:
    match parts:
        case []:
            return {"paths": ["/api", "/apis", *HEALTH, "/openapi/v2", "/openapi/v3", "/version"]}
        case ["version"]:
            return VERSION
        case ["api" | "apis" as root] if form.kind == DISCOVERY:
            return discovery.aggregated(rows, form.version, core=root == "api")
        case ["api"]:
            return discovery.core_versions()
        case ["apis"]:
            return discovery.groups(rows)
        case ["apis", group]:
            return discovery.group(rows, group)
        case ["api", version]:
            return discovery.resources(rows, version)
        case ["apis", group, version]:
            return discovery.resources(rows, f"{group}/{version}")
        case ["openapi", "v2"]:
            return openapi.document_v2(rows)
        case ["openapi", "v3"]:
            return openapi.index(rows)
        case ["openapi", "v3", *place]:
            return openapi.document(rows, "/".join(place))
        case _:
            return None


def _asked_back(review: discovery.Asked, request: Incoming) -> Answer:
    """Respond to an access or identity review by echoing it with a status."""
    if request.method != "POST":
        return refuse(405, "the server does not allow this method on the requested resource")
    body = _text(request)
    if isinstance(body, Answer):
        return body
    try:
        data = json.loads(body or "{}")
    except (ValueError, RecursionError):
        data = None
    if not isinstance(data, dict):
        return refuse(400, f"expected a {review.kind} as JSON")
    head = {"kind": review.kind, "apiVersion": review.api_version}
    echoed = {"metadata": data.get("metadata") or {}, "spec": data.get("spec") or {}}
    return _json(201, head | echoed | {"status": review.status})


# -- Objects --------------------------------------------------------------------------------------


CONTROL = re.compile(r"[\x00-\x08\x0b-\x1f]")
HALF_LETTER = re.compile(r"\\u[dD][89a-fA-F]")
r"""Matches a surrogate escape (``\ud800``). Kubernetes reads an unpaired one as U+FFFD."""


def _whole_letters(text: str) -> str:
    try:
        normalized = json.dumps(json.loads(text), ensure_ascii=False)
    except (ValueError, RecursionError):
        return text
    return normalized.encode("utf-16", "surrogatepass").decode("utf-16", "replace")


def _text(request: Incoming) -> str | Answer:
    """Return the request body as JSON text, or an error response."""
    if "protobuf" in request.headers.get("content-type", ""):
        try:
            return json.dumps(json_of(request.body), ensure_ascii=False)
        except Unreadable as error:
            return refuse(
                415,
                f"{error}; have your client send JSON instead (in client-go "
                'rest.Config.ContentType = "application/json")',
            )
    try:
        text = request.body.decode()
    except UnicodeDecodeError:
        return refuse(400, "the body is no text in UTF-8")
    if "yaml" in request.headers.get("content-type", "") and text and json_object(text) is None:
        from wavetank.serve.yaml_bodies import json_of_yaml  # rarely needed, slow to import

        try:
            text = json_of_yaml(text)
        except BadInput as error:
            return refuse(400, str(error))
    text = text.replace("\r", " ")  # whitespace between JSON values, and invalid inside them
    if CONTROL.search(text):
        return refuse(400, "the body has control characters in it, so it is no JSON")
    return _whole_letters(text) if HALF_LETTER.search(text) else text


def client_of(request: Incoming) -> str:
    """Return the client's name in the session: the first word of its ``User-Agent``."""
    name = request.headers.get("user-agent", "").split("/")[0].split(" ")[0][:40]
    return name if name.isascii() and name.isprintable() and name else "client"


_same_call = lru_cache(maxsize=1024)(Call)
"""Interned calls. Clients repeat the same reads, and a session keeps every request."""


def _of_objects(session: Session, request: Incoming, query: str, form: Form) -> Answer | Stream:
    body = _text(request)
    if isinstance(body, Answer):
        return body
    content_type = request.headers.get("content-type", "")
    call = (Call if body else _same_call)(
        client_of(request),
        "GET" if request.method == "HEAD" else request.method,
        request.target,
        request.headers.get("accept", "")[:200],
        JSON if "protobuf" in content_type or "/yaml" in content_type else content_type or JSON,
        body,
    )
    answer = session.call(call)
    if not isinstance(answer, str) and (not form.kind or answer.code >= 400 or answer.body is None):
        return _said(answer)
    parameters = query_of(query)
    include = parameters.get("includeObject", "Metadata")
    if isinstance(answer, str):
        seconds = parameters.get("timeoutSeconds", "")
        limit = int(seconds) if seconds.isdecimal() and len(seconds) < 8 else 0
        return Stream(answer, form, include, limit)
    data = formed(session, thaw(answer.body), form, include)
    return Answer(answer.code, _dumped(data), headers=tuple(answer.headers.items()))


def formed(
    session: Session, data: dict[str, Any], form: Form, include: str, *, headed: bool = True
) -> dict[str, Any]:
    """Convert response data to the format that the client requested. A Status is left unchanged."""
    if data.get("kind") == "Status" or not form.kind:
        return data
    if form.kind == "Table":
        columns = _columns(session, data)
        return table(data, form, columns, session.now, include, headed=headed)
    return metadata_alone(data, form)


def _columns(session: Session, data: Mapping[str, Any]) -> Iterable[Column]:
    kind = data["kind"].removesuffix("List")
    group, _, version = data["apiVersion"].rpartition("/")
    if "." not in group:
        return columns_of(kind)
    for definition in session.definitions():
        spec = encode_object(definition)["spec"]
        if (spec["group"], spec["names"]["kind"]) == (group, kind):
            for each in spec["versions"]:
                if each["name"] == version:
                    return columns_of(kind, each.get("additionalPrinterColumns") or ())
    return columns_of(kind)


def told(session: Session, stream: Stream, events: Iterable[WatchEvent], first: bool) -> bytes:
    """Encode watch events, one per line. With ``first``, a table includes its column
    definitions.
    """
    lines = []
    for event in events:
        if not stream.form.kind:
            lines.append(
                b'{"type":"%b","object":%b}\n' % (event.type.encode(), encoded(event.object))
            )
            continue
        data = formed(session, thaw(event.object), stream.form, stream.include, headed=first)
        lines.append(_dumped({"type": event.type, "object": data}) + b"\n")
        first = False
    return b"".join(lines)
