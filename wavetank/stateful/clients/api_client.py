"""An outside client for a machine's own rules: ``self.api_client("api-2").create("probe")``."""

from __future__ import annotations

from typing import TYPE_CHECKING, Any

from wavetank.core.errors import BadInput, require_known
from wavetank.core.traces.objects_read import API_CALL
from wavetank.invariants.deadlines.repairs import control_plane_of
from wavetank.invariants.query_hooks import report_failed_call
from wavetank.model.api.config import ConfigMap
from wavetank.model.cluster.api_client import ReceivedResponse, api_client_name
from wavetank.model.cluster.balancer import is_ready
from wavetank.model.cluster.client_requests import (
    CLIENT_NAMESPACE,
    MAX_CONFIG_MAP_BYTES,
    SendClientRequest,
    next_request_number,
)
from wavetank.model.cluster.failures import LoseAnswer
from wavetank.model.cluster.hosts import topology_of
from wavetank.model.cluster.routes import servers_in_rotation
from wavetank.model.cluster.system_objects import without_system_objects
from wavetank.stateful.clients.network import CONNECT_SECONDS, Request, present_cut_off
from wavetank.stateful.execution.execution import Execution
from wavetank.stateful.runtime.rule_calls import ClientCall, rule_call, rule_calls, sends_no_request
from wavetank.stateful.uses import Use

if TYPE_CHECKING:
    from wavetank.model.cluster.cluster import ControlPlane
    from wavetank.stateful.base import ModelMachine


class ApiCall:
    """One request of an ``ApiClient``. It is true once it has succeeded.

    ``server`` is the API server that got it, and ``sent`` the time at which it was sent.
    """

    def __init__(self, execution: Execution[Any], request: SendClientRequest) -> None:
        plane = execution.plane
        self.server = request.server
        self.sent = plane.clock
        self._execution = execution
        self._request = request
        self._number = next_request_number(plane, request.server)

    @property
    def _received(self) -> ReceivedResponse | None:
        self._execution.note_read()
        client = control_plane_of(self._execution.state).processes[api_client_name(self.server)]
        received: ReceivedResponse | None = client.memory.get(self._number)
        self._report(received)
        return received

    def _report(self, received: ReceivedResponse | None) -> None:
        """Record that the test has read this call, for the cause of a failure."""
        state = self._execution.state
        outcome = "no response yet"
        if received is not None:
            error = received.response.message and f": {received.response.message}"
            outcome = f"{received.response.code} after {received.at - self.sent} s{error}"
        text = f"{self._request.sentence()}, and gets {outcome}"
        ended = state.clock if received is None else received.at
        message = "" if received is None else received.response.message
        report_failed_call(
            API_CALL, state, text, message, self._request.name, self.server, self.sent, ended
        )

    @property
    def code(self) -> int | None:
        """The HTTP status, or None while the request is pending."""
        received = self._received
        return received.response.code if received else None

    @property
    def message(self) -> str:
        """The text of an error, or ""."""
        received = self._received
        return received.response.message if received else ""

    @property
    def seconds(self) -> int | None:
        """How long the response took, or None while the request is pending."""
        received = self._received
        return received.at - self.sent if received else None

    @property
    def names(self) -> tuple[str, ...]:
        """The names of the ConfigMaps that a list has returned."""
        received = self._received
        items = received.response.obj if received else None
        if type(items) is not tuple:
            return ()
        return _names_of(self._execution.plane, [item.value for item in items])

    @rule_call
    def wait(self) -> ApiCall:
        """Let time pass until the request has its response or times out. Return this call."""
        timeout = topology_of(self._execution.plane).request_timeout
        self._execution.time.run_until(lambda: self._received, self.sent + timeout)
        return self

    def __bool__(self) -> bool:
        received = self._received
        return received is not None and received.response.ok

    def __repr__(self) -> str:
        if self._received is None:
            return f"<pending at {self.server}>"
        error = self.message and f": {self.message}"
        return f"<{self.code} from {self.server} after {self.seconds} s{error}>"


def _names_of(plane: ControlPlane, config_maps: list[Any]) -> tuple[str, ...]:
    """Return the names of the ConfigMaps in the client's namespace, without the system's own."""
    metadata = (each.metadata for each in without_system_objects(plane.config, tuple(config_maps)))
    return tuple(each.name for each in metadata if each.namespace == CLIENT_NAMESPACE)


class _TimedOutCall(ApiCall):
    """A call that times out at the second ``end``, whether or not it has reached ``server``."""

    def __init__(self, execution: Execution[Any], server: str, sent: int, end: int) -> None:
        self.server = server
        self.sent = sent
        self._execution = execution
        self._end = end

    @property
    def _received(self) -> ReceivedResponse | None:
        assert LoseAnswer.affects.response is not None
        if self._execution.time.clock < self._end:
            return None
        return ReceivedResponse(response=LoseAnswer.affects.response, at=self._end)


def _as_request(call: ClientCall) -> Request[ApiCall]:
    client: ApiClient = call.client
    execution = client._execution
    sent = execution.time.clock
    server = client._next_server()
    timeout = topology_of(execution.plane).request_timeout
    is_write = call.method.__name__ in ("create", "delete")
    return Request(
        call.send,
        lambda _, seconds: _TimedOutCall(execution, server, sent, sent + int(seconds)),
        timeout,
        send_late=call.for_later(client) if is_write else None,
        is_awaited=call.kwargs.get("wait", True),
        connect_timeout=CONNECT_SECONDS,
    )


@rule_calls("api_client", _as_request)
class ApiClient:
    """Observes the control plane from outside, with requests about ConfigMaps in ``default``.

    A request is never retried. Its method lets time pass until the response arrives, unless
    ``wait`` is False; the ``ApiCall`` then gets its response during a later ``run_for``.
    """

    def __init__(self, machine: ModelMachine[Any], server: str | None) -> None:
        self._execution = machine._wavetank
        self._execution.uses.note(Use.HOSTS)
        if self._plane.infrastructure is None:
            raise BadInput(
                "api_client: needs a control plane; set control_plane=ControlPlaneConfig()"
            )
        if (watcher := self._execution.setup.watcher) is not None:
            watcher.note_api_client()
        by_host = {self._plane.host_of(name): name for name in self._plane.servers}
        by_host.pop("", None)
        if server is not None:
            require_known("API server", server, [*self._plane.servers, *by_host])
        self._server = server and by_host.get(server, server)

    @property
    def _plane(self) -> ControlPlane:
        self._execution.note_read()
        return self._execution.plane

    def create(self, name: str, *, size: int = 0, wait: bool = True) -> ApiCall:
        """Create a ConfigMap with ``size`` bytes of data."""
        if type(size) is not int or not 0 <= size <= MAX_CONFIG_MAP_BYTES:
            raise BadInput(
                f"create: size: expected 0 to {MAX_CONFIG_MAP_BYTES}, found {size!r:.60}"
            )
        return self._send("create", name, size, wait)

    def get(self, name: str, *, wait: bool = True) -> ApiCall:
        """Read a ConfigMap from etcd."""
        return self._send("get", name, 0, wait)

    def delete(self, name: str, *, wait: bool = True) -> ApiCall:
        """Delete a ConfigMap."""
        return self._send("delete", name, 0, wait)

    def list(self, *, cached: bool = False, wait: bool = True) -> ApiCall:
        """List the ConfigMaps. With ``cached`` (``resourceVersion=0``), etcd is not asked."""
        if cached:
            self._execution.needs_whole_cluster("reads an API server's cache")
        return self._send("cached list" if cached else "list", "", 0, wait)

    @sends_no_request
    def watched(self) -> tuple[str, ...]:
        """Return the names of the ConfigMaps in this client's informer.

        The informer starts with the first request to its API server.
        """
        client = api_client_name(self._named_server("watched"))
        self._execution.needs_whole_cluster("reads an informer's cache")
        cut_off = present_cut_off(self._execution)
        plane = self._plane if cut_off is None else control_plane_of(cut_off.state)
        informers = plane.informers.get(ConfigMap.kind)
        informer = None if informers is None else informers.get(client)
        objects = () if informer is None else informer.objects.objects.values()
        return _names_of(self._execution.plane, [each.obj for each in objects])

    @sends_no_request
    def is_ready(self) -> bool:
        """Return whether the API server passes ``/readyz`` now."""
        return is_ready(self._plane, self._named_server("is_ready"))

    @sends_no_request
    def is_in_rotation(self) -> bool:
        """Return whether the balancer sends new connections to the API server."""
        return self._named_server("is_in_rotation") in servers_in_rotation(self._plane)

    def _named_server(self, method: str) -> str:
        if not self._server:
            raise BadInput(f'{method}: needs an API server, as in api_client("api-1")')
        return self._server

    def _next_server(self) -> str:
        """Return the named API server, or the balancer's next one."""
        plane = self._plane
        rotation = servers_in_rotation(plane) or tuple(plane.servers)
        sent = sum(next_request_number(plane, name) for name in plane.servers)
        return self._server or rotation[sent % len(rotation)]

    def _send(self, verb: str, name: str, size: int, wait: bool) -> ApiCall:
        if not isinstance(name, str):
            raise BadInput(f"{verb}: expected the name of a ConfigMap, found {name!r:.60}")
        request = SendClientRequest(self._next_server(), verb, name, size)
        call = ApiCall(self._execution, request)
        self._execution.advance(request, as_is=True)
        return call.wait() if wait else call
