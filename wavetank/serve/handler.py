"""What the server does for one HTTP request, without I/O: a request in; an answer, or a watch, out.

Rules of this file: whatever comes in, what goes out is a Status with code and reason, or what was
asked for. Objects are the modelled API server's; documents about the API are made here, and so are
tables. Only what is asked of objects is an action of the session: the other answers change nothing
and follow from the definitions that there are.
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
"""Of whose objects something can be asked that the model has not."""


@frozen
class Incoming:
    """A request as the connection has it.

    ``target``: path and query; ``headers``: by name in lower case.
    """

    method: str
    target: str
    headers: Mapping[str, str] = {}
    body: bytes = b""


@frozen
class Answer:
    """An answer: its ``code``, ``content``, ``content_type``, and further ``headers``.

    ``late``: seconds that the client has to wait for it.
    """

    code: int
    content: bytes
    content_type: str = JSON
    headers: tuple[tuple[str, str], ...] = ()
    late: float = 0


@frozen
class Stream:
    """A watch that is open.

    ``watch``: its name in the session. ``form``: in which its objects are told. ``include``: what a
    row of a table says of its object. ``seconds``: after which the client wants it to end, 0 never.
    """

    watch: str
    form: Form
    include: str = ""
    seconds: int = 0


def refuse(code: int, message: str, reason: str | None = None) -> Answer:
    """A Status that says why not."""
    return _said(failure(code, message, reason))


def _json(code: int, data: Any, content_type: str = JSON) -> Answer:
    return Answer(code, _dumped(data), content_type)


def _dumped(data: Any) -> bytes:
    return json.dumps(data, separators=(",", ":"), ensure_ascii=False).encode()


def _said(response: HttpResponse) -> Answer:
    """The model's answer as it is."""
    body = b"" if response.body is None else encoded(response.body)
    return Answer(response.code, body, headers=tuple(response.headers.items()))


def encoded(body: Json) -> bytes:
    """Frozen JSON as text; what is the very same object as before, in a list too, costs nothing."""
    items = body.get("items") if isinstance(body, FrozenMap) else None
    if not isinstance(items, tuple) or "metadata" not in body:
        return _encoded(Same(body))
    head = _dumped(thaw(body.discard("items")))
    return b'%b,"items":[%b]}' % (head[:-1], b",".join([_encoded(Same(each)) for each in items]))


@lru_cache(maxsize=1024)
def _encoded(body: Same[Json]) -> bytes:
    return _dumped(thaw(body.it))


def handle(session: Session, request: Incoming) -> Answer | Stream:
    """What comes of a request."""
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
    old = _OLD_WATCH.match(path)
    if old is not None and request.method == "GET":
        path = f"{old[1]}{path[old.end() :]}".rstrip("/")
        if (place := take_apart(path)) and len(place.within) == 2:
            path, _, name = path.rpartition("/")
            query = f"fieldSelector=metadata.name%3D{name}&{query}"
        request = evolve(request, target=f"{path}?watch=true&{query}")
    below = _of_one_object(parts)
    if below in UNSERVED:
        return refuse(501, f"{below}: {UNSERVED[below]}", "NotImplemented")
    for asked in discovery.QUESTIONS:
        if parts[1:] == [*asked.api_version.split("/"), asked.plural]:
            return _asked_back(asked, request)
    return _of_objects(session, request, query, form)


_OLD_WATCH = re.compile(r"(/api/[^/]+/|/apis/[^/]+/[^/]+/)watch/")
"""Where watches were before there was a parameter for them."""


def _is_of_objects(parts: list[str]) -> bool:
    """Whether a path is below a group and version; else it is about the API itself."""
    return len(parts) > {"api": 2, "apis": 3}.get(parts[0] if parts else "", len(parts))


def _of_one_object(parts: list[str]) -> str:
    """What is asked of one object of the core group beside itself: ``log``; "" for nothing."""
    rest = parts[2:] if parts[0] == "api" else []
    rest = rest[2:] if rest[:1] == ["namespaces"] and len(rest) > 4 else rest
    return rest[2] if len(rest) > 2 and rest[0] in WITH_PARTS else ""


# -- Documents about the API ----------------------------------------------------------------------


def _document(session: Session, request: Incoming, parts: list[str], form: Form) -> Answer:
    if request.method not in ("GET", "HEAD"):
        return refuse(405, "the server does not allow this method on the requested resource")
    rows = discovery.rows_with(session.definitions())
    found = _found(rows, parts, form)
    if found is None:
        return refuse(404, "the server could not find the requested resource")
    is_aggregated = found.get("kind") == DISCOVERY
    return _json(200, found, form.content_type if is_aggregated else JSON)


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


def _asked_back(asked: discovery.Asked, request: Incoming) -> Answer:
    """The answer to a question about oneself: what was asked, with a status."""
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
        return refuse(400, f"expected a {asked.kind} as JSON")
    head = {"kind": asked.kind, "apiVersion": asked.api_version}
    said = {"metadata": data.get("metadata") or {}, "spec": data.get("spec") or {}}
    return _json(201, head | said | {"status": asked.status})


# -- Objects --------------------------------------------------------------------------------------


CONTROL = re.compile(r"[\x00-\x08\x0b-\x1f]")
HALF_LETTER = re.compile(r"\\u[dD][89a-fA-F]")
"""JSON can say half of a letter (``\\ud800``), which no text has; Kubernetes reads it as U+FFFD."""


def _whole_letters(text: str) -> str:
    try:
        said = json.dumps(json.loads(text), ensure_ascii=False)
    except (ValueError, RecursionError):
        return text
    return said.encode("utf-16", "surrogatepass").decode("utf-16", "replace")


def _text(request: Incoming) -> str | Answer:
    """The body as text, or why it is not taken."""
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
        from wavetank.serve.yaml_bodies import json_of_yaml  # seldom, and slow to import

        try:
            text = json_of_yaml(text)
        except BadInput as error:
            return refuse(400, str(error))
    text = text.replace("\r", " ")  # between values it means nothing, within one JSON has none
    if CONTROL.search(text):
        return refuse(400, "the body has control characters in it, so it is no JSON")
    return _whole_letters(text) if HALF_LETTER.search(text) else text


def client_of(request: Incoming) -> str:
    """How the session calls a client: the first word of its ``User-Agent``."""
    name = request.headers.get("user-agent", "").split("/")[0].split(" ")[0][:40]
    return name if name.isascii() and name.isprintable() and name else "client"


_same_call = lru_cache(maxsize=1024)(Call)
"""Clients read the same again and again, and a session keeps all that they have asked."""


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
    said = query_of(query)
    include = said.get("includeObject", "Metadata")
    if isinstance(answer, str):
        seconds = said.get("timeoutSeconds", "")
        limit = int(seconds) if seconds.isdecimal() and len(seconds) < 8 else 0
        return Stream(answer, form, include, limit)
    data = formed(session, thaw(answer.body), form, include)
    return Answer(answer.code, _dumped(data), headers=tuple(answer.headers.items()))


def formed(
    session: Session, data: dict[str, Any], form: Form, include: str, *, headed: bool = True
) -> dict[str, Any]:
    """An answer's data in the form that the client has asked for; a Status stays one."""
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
    """Events of a watch, a line each; ``first``: none were told before, so columns are defined."""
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
