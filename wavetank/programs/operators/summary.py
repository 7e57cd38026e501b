"""What an operator hunt covered, for the report of a hunt that found nothing."""

from __future__ import annotations

from collections.abc import Iterator

from attrs import field, frozen

from wavetank.core.output.brief import detail, with_brief
from wavetank.invariants.served.final_state import object_name
from wavetank.model.api.object_codec import encode_object
from wavetank.programs.operators.cluster import OperatorCluster
from wavetank.programs.operators.field_coverage import UntestedField, untested_field_lines
from wavetank.programs.operators.request_text import format_names
from wavetank.programs.operators.status import classify_status_signals, custom_resources_in

MAX_LISTED = 12


def _pending_pods(cluster: OperatorCluster) -> Iterator[str]:
    for pod in cluster.session.plane.stored_objects("Pod"):
        if pod.status.phase == "Pending":
            status = encode_object(pod)["status"]
            containers = (
                *status.get("initContainerStatuses", ()),
                *status.get("containerStatuses", ()),
            )
            causes = [each.get("state", {}).get("waiting", {}) for each in containers]
            cause: dict[str, str] = next(filter(None, causes or status.get("conditions", ())), {})
            why = cause.get("message") or cause.get("reason")
            where = "" if pod.spec.node_name else ", which fits no node"
            yield f"{object_name(pod)}{where}{f' ({why})' if why else ''}"


@frozen
class OperatorHuntCoverage:
    """What a hunt has tried, and how the first fault-free run ended.

    - ``created``: the objects that the operator created.
    - ``conditions``: the final conditions and phase of each custom resource.
    - ``failing_requests``: the requests whose last attempt was rejected.
    - ``last_error``: the last error in the operator's log, or "".
    - ``scenarios``: the number of sequences of user operations; ``scenarios_tried`` of them ran.
    - ``single_faults``: the number in the scenarios that ran; ``single_faults_tried`` of them ran.
    - ``random_runs``: the number of runs with random faults.
    - ``untested``: the user operations that tested nothing, each with the reason.
    - ``notes``: the outcome of an upgrade or a failover.
    - ``pending_pods``: the pods that never started, each with the reason if there is one.
    - ``untested_fields``: the fields of the samples of which no edit was checked, and why.
    - ``assumed_fields``: those whose edits pass only under an assumption, and that assumption.
    """

    created: tuple[str, ...] = ()
    conditions: tuple[str, ...] = ()
    failing_requests: tuple[str, ...] = ()
    last_error: str = ""
    scenarios: int = 0
    scenarios_tried: int = 0
    single_faults: int = 0
    single_faults_tried: int = 0
    random_runs: int = 0
    untested: tuple[str, ...] = ()
    notes: tuple[str, ...] = ()
    pending_pods: tuple[str, ...] = ()
    untested_fields: tuple[UntestedField, ...] = field(default=(), kw_only=True)
    assumed_fields: tuple[UntestedField, ...] = field(default=(), kw_only=True)

    @classmethod
    def of(cls, cluster: OperatorCluster) -> OperatorHuntCoverage:
        """Describe a fault-free run."""
        conditions = (
            f"{object_name(each)}: {', '.join(statements)}"
            for each in custom_resources_in(cluster.session.plane)
            if (statements := [words for words, _ in classify_status_signals(each)])
        )
        rejections = cluster.failures.rejections.values()
        return cls(
            tuple(dict.fromkeys(map(object_name, cluster.created))),
            tuple(conditions),
            tuple(each.words for each in rejections if not (each.is_idiom or each.is_lost_race)),
            cluster.failures.last_error,
            pending_pods=tuple(_pending_pods(cluster)),
        )

    def lines(self) -> Iterator[str]:
        """Yield the lines of the report."""
        created = f"created: {format_names(self.created, MAX_LISTED) or 'nothing'}"
        brief = (f"without faults, it {created}", format_names(self.conditions))
        yield with_brief("without faults:", "; ".join(filter(None, brief)))
        conditions = self.conditions[:MAX_LISTED] or ("no conditions",)
        yield from (detail(f"  {each}") for each in (created, *conditions))
        yield from (f"  still failing: {each}" for each in self.failing_requests[:MAX_LISTED])
        yield from (f"  still pending: {each}" for each in self.pending_pods[:MAX_LISTED])
        if self.last_error:
            yield f"  last error in the log: {self.last_error}"
        more = " or more" if self.scenarios_tried < self.scenarios else ""
        yield (
            f"tried: {self.scenarios_tried} of {self.scenarios} runs without faults, "
            f"{self.single_faults_tried} of {self.single_faults}{more} single faults, "
            f"{self.random_runs} with random faults"
        )
        yield from (f"not tested: {each}" for each in self.untested[:MAX_LISTED])
        yield from untested_field_lines(self.untested_fields, MAX_LISTED)
        yield from untested_field_lines(self.assumed_fields, MAX_LISTED, "assumed after an edit")
