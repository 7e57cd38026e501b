"""Generator of docs/invariants.md: the components, and the invariants behind each API guarantee.

Run ``python -m tests.docs.invariants`` to write the page.
"""

from collections.abc import Iterator
from importlib import import_module

from tests.paths import ROOT
from wavetank.extensions import invariants_for
from wavetank.support.discovery import subcomponent_of
from wavetank.worlds import layer_named

PAGE = ROOT / "docs" / "invariants.md"

INTRODUCTION = """\
# Kubernetes invariants

`wavetank invariants` lists every invariant with its rule and its upstream source. `--component` narrows the list:

```sh
wavetank invariants --component scheduler
```

## Components

Each component is a folder of `invariants/kube/`, and each file is named after what it checks. A new file or folder there is checked without registration. `oracle/` declares no invariant: it holds the independent definitions that the others share, such as where a pod fits.

| Component | Subject |
| --- | --- |
"""  # noqa: E501

ANOMALIES = """
## Guarantees

The tables list what clients can rely on, and the invariants that check it. An invariant marked *(violated by ...)* is false of real Kubernetes. It is checked only in a hunt for that anomaly (`wavetank hunt --defect K1`), and a weaker invariant holds in its place.
"""  # noqa: E501

_LEVEL_TRIGGERED = "a_restart_finds_nothing_undone the_end_is_as_if_nothing_had_gone_wrong"

GUARANTEES = {
    "API server": {
        "The store's resourceVersion never decreases": "resource_versions_only_grow",
        "A watch cache shows a state that etcd has had": "a_watch_cache_shows_a_state_that_was",
        "A resourceVersion identifies one state of an object": (
            "a_resource_version_stands_for_one_state an_answer_tells_what_was_written"
        ),
        "Of two updates with the same resourceVersion, at most one succeeds": "no_update_is_lost",
        "No update is lost: each is based on the preceding version": (
            "no_update_is_lost nobody_takes_back_what_he_has_not_seen"
        ),
        "A read reflects all earlier writes, or the resourceVersion that it requests": (
            "a_get_shows_the_present a_list_is_as_new_as_was_asked"
        ),
        "UID, name, namespace and creationTimestamp are immutable": "an_identity_never_changes",
        "The generation counts spec changes": "the_generation_counts_changes_of_the_spec",
        "Spec and status are written separately": "spec_and_status_are_written_apart",
        "A deletion cannot be undone, and waits for finalizers and the grace period": (
            "a_pod_has_its_time_to_end deletion_is_not_taken_back "
            "no_finalizer_comes_after_the_deletion what_a_finalizer_holds_stays"
        ),
        "A UID is never reused": "uids_are_never_reused",
        "A pod is bound at most once, and not while it is being deleted": (
            "a_pod_that_ends_is_not_bound one_bind_a_pod"
        ),
        "The pod phases Succeeded and Failed are final": "a_pod_that_has_ended_stays_so",
        "A container's restartCount never decreases": "restarts_are_not_forgotten",
        "An object that a webhook denies is not created": "what_a_webhook_denies_is_not_made",
        "Pods that admission control accepts are eventually created": "replicas_converge",
        "A controller deletes only the object that it observed": (
            "an_operator_deletes_for_the_owner_it_knows delete_removes_the_observed_uid "
            "the_collector_deletes_whom_it_saw what_has_ended_is_deleted_by_uid"
        ),
        "A deletion or binding with a UID precondition affects no other object": (
            "preconditions_are_kept a_binding_is_under_way a_binding_meets_a_successor "
            "a_binding_outlives_its_pod"
        ),
    },
    "Watches and informers": {
        "A watch delivers events in order, without gaps or duplicates": (
            "a_watch_leaves_nothing_out"
        ),
        "A bookmark follows all events up to its resourceVersion": (
            "a_watch_cache_shows_a_state_that_was"
        ),
        "An informer never goes back in time while its process runs": "an_informer_never_goes_back",
        "Handlers get one notification per change, including deletions found by a relist": (
            "handlers_are_told_what_has_changed"
        ),
        "An informer eventually shows the stored objects": "informers_catch_up",
        "A recreated pod is not mistaken for the deleted pod of the same name": (
            "a_new_pod_is_not_taken_for_an_old_one"
        ),
        "Missed events do not change the converged state": _LEVEL_TRIGGERED,
        "A crash between two writes does not change the converged state": _LEVEL_TRIGGERED,
    },
    "Leader election": {
        "A component has at most one leader at any time": "one_leader_at_any_time",
        "A component has at most one leader while responses take at most three seconds": (
            "one_leader_while_answers_are_quick"
        ),
        "leaseTransitions counts the changes of holder": "lease_transitions_count_the_holders",
        "A process that has lost the Lease makes no write": "only_who_has_the_lease_writes",
        "A leader is eventually elected": "each_component_has_a_leader",
    },
}
"""By section: each guarantee, with the names of the invariants that check it."""


def _lines() -> Iterator[str]:
    checked = {each.name: each for each in invariants_for(layer_named("served"), None)}
    folders = {subcomponent_of(each) for each in invariants_for(layer_named("kube"), None)}
    for folder in sorted(folders - {""}):
        summary = import_module(f"wavetank.invariants.kube.{folder}").__doc__ or ""
        yield f"| `{folder}` | {summary.partition('.')[0]} |"
    yield ANOMALIES.removesuffix("\n")
    for section, guarantees in GUARANTEES.items():
        yield f"\n### {section}\n"
        yield "| Guarantee | Checked by |"
        yield "| --- | --- |"
        for guarantee, names in guarantees.items():
            cells = (
                f"`{each.name}`" + (f" *(violated by {each.anomaly})*" if each.anomaly else "")
                for each in (checked[name] for name in names.split())
            )
            yield f"| {guarantee} | {', '.join(cells)} |"


def page() -> str:
    """Return the page. Raise ``KeyError`` if a guarantee names an invariant that is not checked."""
    return INTRODUCTION + "\n".join(_lines()) + "\n"


if __name__ == "__main__":
    PAGE.write_text(page())
