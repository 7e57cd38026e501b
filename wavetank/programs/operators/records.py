"""What an operator has done in one run: its requests, its writes, and what it did not find."""

from __future__ import annotations

import re
from collections.abc import Callable
from typing import Any

from wavetank.http_api.discovery import served_kinds
from wavetank.http_api.handler import IncomingRequest, ServerResponse, WatchStream
from wavetank.invariants.served.final_state import (
    IGNORED_KINDS,
    object_name,
    without_volatile_status,
)
from wavetank.invariants.served.operators import (
    CreatedByUid,
    record_creation,
)
from wavetank.invariants.statements import Symptom, attach_facts, copy_facts
from wavetank.model.api.custom_resources import CustomResource, CustomResourceDefinition
from wavetank.model.api.json_text import to_canonical_json
from wavetank.model.api.kind import Kind
from wavetank.model.api.meta import is_deleting, key_of
from wavetank.model.api.object_codec import encode_object
from wavetank.model.cluster.observed import ApiEvent
from wavetank.model.cluster.operators import OPERATOR_CLIENT_NAME
from wavetank.model.frozen_map import FrozenMap
from wavetank.model.identity_cache import memoize_last_call
from wavetank.programs.operators.defaulted_fields import DefaultedFields
from wavetank.programs.operators.failures import OperatorFailures
from wavetank.programs.operators.request_text import (
    changed_fields,
    describe_changes,
    describe_write,
    is_kopf_bookkeeping,
    is_kopf_state_field,
    timestamp_update,
)
from wavetank.programs.operators.secret_values import SecretValues
from wavetank.programs.operators.user_operations import UserOperation
from wavetank.programs.serve.fault_schedule import InjectedFault
from wavetank.programs.serve.session import Session

MIN_HEARTBEAT_INTERVAL_S = 0.9
"""Status updates of one object that are this far apart come from a timer, not from a hot loop."""

_ROUTINE_WRITES = ("creates Event ", "patches Event ", "updates Lease ", "patches Lease ")


@memoize_last_call
def _kinds_by_plural(*definitions: CustomResourceDefinition) -> dict[str, Kind]:
    return {row.plural: row for row in served_kinds(definitions)}


class RunRecords:
    """The records of one operator run in a cluster with the configuration ``config``.

    ``clock`` returns the seconds since the start of the run. The operator has converged if it has
    not written in the last ``quiet_period`` seconds of the run.

    - ``session``: the simulated cluster.
    - ``log``: every request with its response code, and every watch delivery.
    - ``story``: timestamped events for the report.
    - ``made``: the objects that the operator has created.
    - ``created``: the same objects as they were created, without Events and Leases.
    - ``changed``: the names of other objects that it has updated.
    - ``defaulted``: the fields that it has left to the API server.
    - ``statuses``: each version of a custom resource to which it has given a new status.
    - ``change_handlers``: the ids of those of its kopf handlers that a change or a restart runs.
    - ``writes``: the times of its effective writes, except periodic status updates.
    - ``crash_points``: those writes as faults know them, by request and occurrence.
    - ``last_effect``: the time of its last write for a resource that was more than a finalizer or
      kopf's bookkeeping, or None.
    - ``failures``: its rejected requests and the errors in its log.
    - ``rejected``: the user operations that the API server rejected, with its status and message.
    - ``errors``: the exceptions that it logged.
    - ``last_exception``: the type and location of the last of them, or None.
    - ``refused``: what it was not allowed to do, such as a connection, with the time of the last
      attempt.
    - ``start_up_objects``: the names of the objects that it wrote before there was any resource.
    - ``leases``: the durations of the Leases that it acquired before it began to work, by key.
    - ``election_errors``: how a failover went wrong. ``skipped_fault``: why it was not possible.
    - ``notes``: what the report says about the run, whatever the verdict.
    - ``user_agents``: the products that its requests name in that header, such as ``kopf``.
    - ``operation_count``: the number of requests that users have sent.
    - ``operation_at_last_fault``: the user operation that the last fault has followed, or None.
    """

    def __init__(
        self, session: Session, config: Any, clock: Callable[[], float], quiet_period: float
    ) -> None:
        self.session = session
        self.config = config
        self.clock = clock
        self.quiet_period = quiet_period
        self.log: list[str] = []
        self.story: list[tuple[float, str]] = []
        self.made: CreatedByUid = FrozenMap()
        self.created: list[Any] = []
        self.changed: set[str] = set()
        self.defaulted = DefaultedFields()
        self.statuses: list[CustomResource] = []
        self.change_handlers: tuple[str, ...] = ()
        self._secrets = SecretValues(session)
        self.conceal = self._secrets.conceal
        self.failures = OperatorFailures(clock, self.conceal)
        self.rejected: dict[UserOperation, tuple[int, str]] = {}
        self.writes: list[float] = []
        self.crash_points: list[tuple[str, int]] = []
        self.last_effect: float | None = None
        self.errors: list[str] = []
        self.last_exception: Symptom | None = None
        self.refused: dict[str, float] = {}
        self.start_up_objects: set[str] = set()
        self.leases: dict[str, int] = {}
        self.election_errors: dict[str, None] = {}
        self.skipped_fault = ""
        self.notes: list[str] = []
        self.user_agents: set[str] = set()
        self.operation_at_last_fault: UserOperation | None = None
        self._last_operation: UserOperation | None = None
        self._raised: dict[Symptom, list[float]] = {}
        self._ended: float | None = None
        self._not_found: dict[str, float] = {}
        self._created_before: dict[str, int] = {}
        self._needs: dict[str, str] = {}
        self._existed: set[str] = set()
        self._updated: dict[str, float] = {}
        self._deleted: dict[str, str] = {}
        self._deleted_since_operation: set[str] = set()
        self._statuses: set[str] = set()
        self.operation_count = self._made_at_start = 0
        self.is_blocked_from_start = False
        self._starts_with_resource = any(isinstance(o, CustomResource) for o in config.objects)

    def operator_clock(self) -> float:
        """Return the seconds since 1970 as the operator sees them."""
        return self.session.now

    def tell(self, words: str) -> None:
        """Add a timestamped event to the report."""
        self.story.append((self.clock(), words))

    def tell_operation(self, operation: UserOperation, result: str = "") -> None:
        """Add a user operation to the report."""
        self._last_operation = operation
        self.tell(f"a user {operation.words}{result}")

    def tell_fault(self, words: str) -> None:
        """Add a fault to the report."""
        self.operation_at_last_fault = self._last_operation
        self.tell(f"  ! {words}")

    def note_error(self, error: str, exception: str = "", location: str = "") -> None:
        """Record an exception of the operator: its description, type and place in the source."""
        self.last_exception = Symptom(exception=exception, location=location)
        self._raised.setdefault(self.last_exception, []).append(self.clock())
        self.errors.append(error)
        self.tell(f"the operator raises {error}")

    def note_refusal(self, attempt: str) -> None:
        """Record that the operator was kept from reaching something: ``connect to db:5432``."""
        if attempt not in self.refused:
            self.tell(f"the operator tries to {attempt}, which is blocked")
        self.refused[attempt] = self.clock()
        self.is_blocked_from_start |= not (self.operation_count or self._starts_with_resource)

    def _record_writes(self, request: IncomingRequest) -> str:
        """Record the effects of the last request. Return a description of what it updated."""
        now = self.clock()
        description = ""
        for event in self.session.seen:
            if not isinstance(event, ApiEvent) or event.by != OPERATOR_CLIENT_NAME:
                continue
            self.made = record_creation(self.made, event)
            if not (self.operation_count or self._starts_with_resource):
                self.start_up_objects.add(object_name(event.obj))
            if event.kind == "Lease" and self.last_effect is None:
                self._record_lease(event)
            if event.kind in IGNORED_KINDS:
                continue
            is_heartbeat = False
            is_effect = True
            is_progress = True
            self.created += [event.obj] if event.verb == "created" else []
            self._existed.add(object_name(event.obj))
            if not isinstance(event.obj, CustomResource):
                self.defaulted.note_write(event, request.body)
            if event.kind == "Secret":
                self._secrets.remember()
            if event.verb == "deleted" and is_deleting(event.before):
                is_effect = False
                if event.before.metadata.finalizers:
                    description = "the last finalizer is removed"
            elif event.verb == "updated":
                changes = changed_fields(event.before, event.obj)
                is_progress = not is_kopf_bookkeeping(changes)
                is_effect = not is_kopf_bookkeeping(
                    [c for c in changes if c[0] != "metadata.finalizers"]
                )
                hidden = changed_fields(event.before, event.obj, hide_passwords=True)
                values = self.conceal([new for _, _, new in hidden])
                shown = [(path, old, e) for (path, old, _), e in zip(hidden, values, strict=True)]
                description = describe_changes(event.kind, shown)
                if update := timestamp_update(event.uid, changes, self.operator_clock()):
                    description = attach_facts(description, details=update)
                is_status = all(
                    p.startswith("status.") and not is_kopf_state_field(p) for p, *_ in changes
                )
                if (
                    isinstance(event.obj, CustomResource)
                    and event.obj.status != event.before.status
                ):
                    self.statuses.append(event.obj)
                if is_status:
                    last = self._updated.get(event.uid, now)
                    self._updated[event.uid] = now
                    is_heartbeat = now - last >= MIN_HEARTBEAT_INTERVAL_S
                    is_progress = self._is_new_status(event.obj)
                elif event.uid not in self.made and not event.obj.metadata.generate_name:
                    self.changed.add(object_name(event.obj))
            if is_progress:
                self.failures.note_change()
            if is_effect and (self.operation_count or self._starts_with_resource):
                self.last_effect = now
            if not is_heartbeat:
                self.writes.append(now)
        return description

    def _record_lease(self, event: ApiEvent) -> None:
        spec = event.obj.spec
        if event.verb != "deleted" and spec.holder_identity and spec.lease_duration_seconds:
            self.leases[event.key] = spec.lease_duration_seconds
        else:
            self.leases.pop(event.key, None)

    def _is_new_status(self, obj: Any) -> bool:
        """Return whether an object has never had this status, apart from times and numbers."""
        status = without_volatile_status(encode_object(obj).get("status"), self.session.now)
        key = obj.metadata.uid + "".join(
            each for each in to_canonical_json(status) if not each.isdigit()
        )
        is_new = key not in self._statuses
        self._statuses.add(key)
        return is_new

    def _rows(self) -> dict[str, Kind]:
        return _kinds_by_plural(*self.session.definitions())

    def _note(
        self,
        request: IncomingRequest,
        answer: ServerResponse | WatchStream,
        fault: InjectedFault | None,
        changes: str,
    ) -> None:
        body = request.body.decode("utf-8", "replace")
        code = answer.code if isinstance(answer, ServerResponse) else "watch"
        self.log.append(f"{self.clock():.3f} {request.method} {request.target} {body} -> {code}")
        description = describe_write(request, code, self._rows()) if isinstance(code, int) else None
        if description is not None and (fault or not description.startswith(_ROUTINE_WRITES)):
            words = f"the operator {description}{f': {changes}' if changes else ''}"
            self.tell(words if fault else copy_facts(words, changes))
        if fault is not None:
            self.tell_fault(
                fault.sentence() if description is None else f"this request {fault.said}"
            )

    def _is_recent(self, when: float) -> bool:
        return when > (self.clock() if self._ended is None else self._ended) - self.quiet_period

    @property
    def recurring_exception(self) -> Symptom | None:
        """The last exception, if the operator was still raising it when the run ended."""
        times = self._raised[self.last_exception] if self.last_exception is not None else []
        return self.last_exception if len(times) > 1 and self._is_recent(times[-1]) else None

    @property
    def abandoned_reads(self) -> set[str]:
        """The targets of denied reads that the operator has stopped retrying."""
        denied = self.failures.denied_reads
        return {target for target, when in denied.items() if not self._is_recent(when)}

    def excuse_optional_reads(self, fault_free: RunRecords) -> None:
        """Forget the denied reads that the operator gives up, and works without, in any run.

        For example, kopf tries nine times after each start to list CustomResourceDefinitions.
        """
        for target in self.abandoned_reads & fault_free.abandoned_reads:
            if ("GET", target) not in fault_free.failures.rejections:
                self.failures.rejections.pop(("GET", target), None)

    @property
    def recent_writes(self) -> int:
        """The number of writes in the last quiet period; 0 if the operator has converged."""
        return sum(map(self._is_recent, self.writes))

    @property
    def is_blocked(self) -> bool:
        """Whether the operator was still trying to reach something else when the run ended."""
        return any(map(self._is_recent, self.refused.values()))

    def _stored_names(self) -> set[str]:
        return {object_name(kv.value) for kv in self.session.plane.store.keys.values()}

    @property
    def never_found(self) -> tuple[str, ...]:
        """The objects for which the operator got HTTP 404, and that did not exist at any time."""
        existed = self._existed | self._stored_names()
        return tuple(name for name in self._not_found if name not in existed)

    @property
    def awaited(self) -> tuple[str, ...]:
        """The objects in ``never_found`` that the operator was retrying, to no effect, at the end.

        Its retries need not request an object again if it has logged an error about it, and has
        created nothing since.
        """
        failures = self.failures
        stuck = [each for each in failures.rejections.values() if failures.is_stuck_on(each)]
        if names := [
            name
            for name in self.never_found
            if any(self._needs[name] == each.target for each in stuck)
        ]:
            return tuple(names)
        if not self.recent_writes or (
            self.last_effect is not None and self._is_recent(self.last_effect)
        ):
            return ()
        return tuple(
            name
            for name in self.never_found
            if self._is_recent(self._not_found[name])
            or (
                self._created_before[name] == len(self.created)
                and failures.has_error_about(re.split("[ /]", name)[-1])
            )
        )

    @property
    def has_rejections(self) -> bool:
        """Whether a user operation or a write was rejected, which explains an idle operator."""
        rejections = self.failures.rejections.values()
        return bool(self.rejected) or any(each.is_permanent for each in rejections)

    @property
    def children(self) -> list[Any]:
        """The existing objects that the operator has created since there is a resource."""
        plane = self.session.plane
        created = self.created[self._made_at_start :]
        stored = (plane.stored_object(each.kind, key_of(each)) for each in created)
        return list({key_of(o) + o.kind: o for o in stored if o is not None}.values())

    @property
    def removed(self) -> set[str]:
        """The objects that the operator has deleted for good, except Pods and Jobs.

        Only deletions since the last user request count. An operator is level-triggered, so under
        faults it may never see an earlier spec, and what that would have made it delete.
        """
        names = {e for e in self._deleted_since_operation if not e.startswith(("Pod ", "Job "))}
        return {each for each in names if "/" in each} - self._stored_names()

    @property
    def undone_deletions(self) -> set[str]:
        """The requests with which the operator deleted an object that exists again."""
        stored = self._stored_names()
        return {shape for shape, name in self._deleted.items() if name in stored or "/" not in name}
