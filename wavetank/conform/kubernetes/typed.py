"""A recorded request as the model's own controllers would ask it: is it decided the same?

Rules of this file: they are told less (``Terms.in_full``), so only the gist of an answer is
compared; what such a request would write is dropped.
"""

from __future__ import annotations

import json
from typing import Any

from wavetank.conform.kubernetes.api_server import OneApiServer
from wavetank.model.apiserver import requests
from wavetank.model.apiserver.atomic import Handled, handle, to_the_end
from wavetank.model.apiserver.http import HttpRequest, find_route
from wavetank.model.apiserver.options import delete_options, query_of
from wavetank.model.apiserver.reading import read_object
from wavetank.model.apiserver.rendering import object_data
from wavetank.model.apiserver.routes import Route
from wavetank.model.apiserver.verbs import in_namespace
from wavetank.model.evolve import evolve
from wavetank.model.program import begin, program

_METADATA = ("labels", "annotations", "finalizers", "generation", "deletionGracePeriodSeconds")


def gist(code: int, body: Any) -> Any:
    """Of a refusal why, of a list the names, of an object what controllers go by."""
    if code >= 400:
        causes = (body.get("details") or {}).get("causes", ()) if code == 422 else ()
        return [code, body.get("reason") or "InternalError", sorted({c["field"] for c in causes})]
    if "items" in body:
        return [each["metadata"]["name"] for each in body["items"]]
    about = {key: body["metadata"].get(key) for key in _METADATA}
    spec = {key: value for key, value in body.get("spec", {}).items() if key != "tolerations"}
    spec = {key: value for key, value in spec.items() if value and key != "preemptionPolicy"}
    return [code, about, spec, body.get("status"), body.get("data")]


def typed_gist(server: OneApiServer, request: HttpRequest) -> Any:
    """The gist of the answer; ``"done"`` where nothing is shown, None if nobody can ask so."""
    finding = Handled(begin(_routed, request.path, server.release), server.mint)
    route: Route | None = to_the_end(server.store, server.cache, finding)[2]
    if route is None or (asked := _typed(request, route)) is None:
        return None
    answer = handle(server.store, server.mint, asked, server.now, server.cache)[2]
    if not answer.ok:
        causes = [{"field": each.field} for each in answer.causes]
        return gist(answer.code, {"reason": answer.reason, "details": {"causes": causes}})
    if isinstance(asked, requests.Delete | requests.Bind | requests.Evict):
        return "done"
    if isinstance(asked, requests.List):
        return [each.value.metadata.name for each in answer.obj]
    return gist(answer.code, object_data(answer.obj, 0, route.api_version, server.release))


@program
def _routed(path: str, release: Any) -> Any:
    return (yield from find_route(path, release))


def _typed(request: HttpRequest, route: Route) -> requests.Request | None:
    kind, key, query = route.row.name, route.key, query_of(request.query)
    data = json.loads(request.body or "{}")
    if request.method == "PATCH" or query.keys() - {"resourceVersion", "resourceVersionMatch"}:
        return None
    said = data.get("metadata", query).get("resourceVersion")
    if said and not said.isdecimal():
        return None
    version = int(said) if said else None
    match request.method, route.subresource:
        case "GET", "" if route.name:
            return None if query else requests.Get(kind, key)
        case "GET", "":
            return requests.List(kind, key, version, "Exact" in query.values())
        case "DELETE", "" if route.name:
            how = delete_options(query, data)
            return requests.Delete(kind, key, how.uid, how.version, how.grace, how.propagation)
        case "POST", "binding":
            return requests.Bind(key, data["target"]["name"], data["metadata"].get("uid"))
        case "POST", "eviction":
            return None if "deleteOptions" in data else requests.Evict(key)
        case "PUT", "finalize":
            return requests.Finalize(key, tuple(data["spec"].get("finalizers", ())))
        case "POST" | "PUT", "" | "status":
            unpruned = evolve(route, row=evolve(route.row, schema=None))
            obj = in_namespace(read_object(data, unpruned)[0], route)
            if request.method == "POST":
                return requests.Create(obj)
            return (requests.UpdateStatus if route.subresource else requests.Update)(obj, version)
    return None
