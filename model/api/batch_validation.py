"""Validation of Jobs and CronJobs, on create and on update.

Models ``pkg/apis/batch/validation/validation.go``. Follows the conventions of ``validation``.
"""

from __future__ import annotations

from wavetank.model.api.affinity import Affinity
from wavetank.model.api.batch import CronJob, CronJobSpec, Job, JobSpec
from wavetank.model.api.causes import INVALID, NOT_SUPPORTED, REQUIRED, Cause, Causes
from wavetank.model.api.codec import encode
from wavetank.model.api.cron_syntax import cron_schedule_error
from wavetank.model.api.json_mapping import UntypedFields, freeze
from wavetank.model.api.label_validation import (
    validate_immutable,
    validate_non_negative_fields,
    validate_one_of,
    validate_unique,
)
from wavetank.model.api.name_formats import qualified_name_error
from wavetank.model.api.pod import PodTemplate
from wavetank.model.api.pod_validation import validate_pod_template
from wavetank.model.api.struct_validation import validate_untyped_fields
from wavetank.model.api.untyped_fields import (
    enumerate_list_field,
    nested_object,
    string_field,
    with_untyped_field,
)
from wavetank.model.evolve import evolve

_NON_NEGATIVE_FIELDS = (
    "parallelism",
    "completions",
    "backoff_limit",
    "active_deadline_seconds",
    "ttl_seconds_after_finished",
    "backoff_limit_per_index",
    "max_failed_indexes",
)


_TYPED_SPEC_FIELDS = (
    "parallelism",
    "completions",
    "backoffLimit",
    "selector",
    "template",
    "jobTemplate",
)
"""Spec fields that are validated as attributes. The others are validated in their JSON form."""


def _untyped_spec_fields(spec: JobSpec | CronJobSpec) -> UntypedFields:
    """Return the spec's fields that are not in ``_TYPED_SPEC_FIELDS``, as JSON."""
    fields: UntypedFields = freeze(
        {key: each for key, each in encode(spec).items() if key not in _TYPED_SPEC_FIELDS}
    )
    return fields


def validate_job(obj: Job) -> Causes:
    """Validate a Job."""
    yield from _validate_job_spec(obj.spec, "spec")
    if obj.spec.selector is None and obj.spec.rest.get("manualSelector") is True:
        yield Cause("spec.selector", REQUIRED, "the field is missing")


def _validate_job_spec(spec: JobSpec, path: str) -> Causes:
    untyped = _untyped_spec_fields(spec)
    template_path = f"{path}.template"
    yield from validate_non_negative_fields(spec, path, *_NON_NEGATIVE_FIELDS)
    yield from validate_untyped_fields(untyped, "batch/v1/JobSpec", path)
    is_indexed = spec.is_indexed
    if is_indexed and spec.completions is None:
        yield Cause(f"{path}.completions", REQUIRED, "when completion mode is Indexed")
    if untyped.get("maxFailedIndexes") is not None and untyped.get("backoffLimitPerIndex") is None:
        message = "when maxFailedIndexes is specified"
        yield Cause(f"{path}.backoffLimitPerIndex", REQUIRED, message)
    for key in ("backoffLimitPerIndex", "maxFailedIndexes"):
        if untyped.get(key) is not None and spec.completion_mode == "NonIndexed":
            yield Cause(f"{path}.{key}", INVALID, "requires indexed completion mode")
    if untyped.get("successPolicy") is not None and not is_indexed:
        yield Cause(f"{path}.successPolicy", INVALID, "requires indexed completion mode")
    elif untyped.get("successPolicy") is not None:
        yield from _validate_success_policy(
            untyped["successPolicy"], spec, f"{path}.successPolicy.rules"
        )
    if (
        is_indexed
        and spec.completions is not None
        and (spec.max_failed_indexes or 0) > spec.completions
        and spec.max_failed_indexes is not None
    ):
        yield Cause(f"{path}.maxFailedIndexes", INVALID, "must not be more than completions")
    manager = untyped.get("managedBy")
    if manager is not None and ("/" not in str(manager) or qualified_name_error(str(manager))):
        message = f"must be a domain-prefixed path, found {manager!r}"
        yield Cause(f"{path}.managedBy", INVALID, message)
    yield from _validate_pod_failure_policy(
        nested_object(untyped, "podFailurePolicy"), spec, f"{path}.podFailurePolicy"
    )
    yield from validate_pod_template(spec.template, template_path)
    policy = spec.template.spec.restart_policy
    if policy not in ("OnFailure", "Never"):
        message = f"expected OnFailure or Never, found {policy!r}"
        reason = REQUIRED if policy == "Always" else NOT_SUPPORTED
        yield Cause(f"{template_path}.spec.restartPolicy", reason, message)
    elif untyped.get("podFailurePolicy") is not None and policy != "Never":
        message = 'only "Never" is supported when podFailurePolicy is specified'
        yield Cause(f"{template_path}.spec.restartPolicy", INVALID, message)


_FAILURE_POLICY_ACTIONS = ("Count", "FailIndex", "FailJob", "Ignore")


def _validate_success_policy(policy: UntypedFields, spec: JobSpec, path: str) -> Causes:
    if not policy.get("rules"):
        yield Cause(path, REQUIRED, "expected at least one rule")
    for number, rule in enumerate_list_field(policy, "rules"):
        if not rule:
            yield Cause(
                f"{path}[{number}]", REQUIRED, "expected succeededCount or succeededIndexes"
            )
        elif not 0 <= rule.get("succeededCount", 0) <= (spec.completions or 0):
            yield Cause(
                f"{path}[{number}].succeededCount",
                INVALID,
                "must be between 0 and spec.completions",
            )
        if "succeededIndexes" in rule and spec.completions is not None:
            yield from _validate_succeeded_indexes(rule, spec.completions, f"{path}[{number}]")


def _validate_succeeded_indexes(rule: UntypedFields, completions: int, path: str) -> Causes:
    """Validate ascending intervals such as ``0,2-4``, which must be below ``completions``."""
    text = string_field(rule, "succeededIndexes")
    field_path = f"{path}.succeededIndexes"
    last_index = -1
    index_count = 0
    if text:
        for interval in text.split(","):
            # A malformed or overlong number becomes -1, which fails the order check below.
            bounds = [int(e) if e.isdecimal() and len(e) < 10 else -1 for e in interval.split("-")]
            if (
                len(bounds) > 2
                or not last_index < bounds[0]
                or (len(bounds) == 2 and bounds[0] >= bounds[1])
            ):
                yield Cause(
                    field_path, INVALID, f"expected ascending indexes such as 0,2-4, found {text!r}"
                )
                return
            if bounds[-1] >= completions:
                yield Cause(
                    field_path,
                    INVALID,
                    f"too large index: {bounds[-1]} is not below spec.completions",
                )
                return
            last_index = bounds[-1]
            index_count = index_count + bounds[-1] - bounds[0] + 1
    if index_count < rule.get("succeededCount", 0):
        message = "must be at most the number of indexes in succeededIndexes"
        yield Cause(f"{path}.succeededCount", INVALID, message)


def _validate_pod_failure_policy(policy: UntypedFields, spec: JobSpec, path: str) -> Causes:
    pod = spec.template.spec
    # None is allowed: a rule without a containerName applies to every container.
    container_names = (None, *(each.name for each in (*pod.containers, *pod.init_containers)))
    for number, rule in enumerate_list_field(policy, "rules"):
        rule_path = f"{path}.rules[{number}]"
        codes = nested_object(rule, "onExitCodes")
        action = string_field(rule, "action")
        yield from validate_one_of(action or None, _FAILURE_POLICY_ACTIONS, f"{rule_path}.action")
        has_codes = rule.get("onExitCodes") is not None
        if has_codes == bool(rule.get("onPodConditions")):
            message = "specifying one of OnExitCodes and OnPodConditions is required"
            yield Cause(rule_path, INVALID, message)
        yield from validate_one_of(
            codes.get("operator") or None, ("In", "NotIn"), f"{rule_path}.onExitCodes.operator"
        )
        if has_codes and not codes.get("operator"):
            yield Cause(f"{rule_path}.onExitCodes.operator", REQUIRED, "expected In or NotIn")
        if codes.get("containerName") not in container_names:
            yield Cause(
                f"{rule_path}.onExitCodes.containerName", INVALID, "the pod has no such container"
            )
        values = codes.get("values") or ()
        if has_codes and not 1 <= len(values) <= 255:
            yield Cause(
                f"{rule_path}.onExitCodes.values", INVALID, "must have between 1 and 255 values"
            )
        if list(values) != sorted(values):
            yield Cause(f"{rule_path}.onExitCodes.values", INVALID, "must be in ascending order")
        for index, value in enumerate(values):
            value_path = f"{rule_path}.onExitCodes.values[{index}]"
            yield from validate_unique(value, set(values[:index]), value_path, str(value))
            if value == 0 and string_field(codes, "operator") == "In":
                yield Cause(value_path, INVALID, "must not be 0 for the In operator")


def validate_cron_job(obj: CronJob) -> Causes:
    """Validate a CronJob."""
    spec = obj.spec
    untyped = _untyped_spec_fields(obj.spec)
    if not spec.schedule:
        yield Cause("spec.schedule", REQUIRED, "the field is missing")
    elif (error := cron_schedule_error(spec.schedule)) is not None:
        yield Cause("spec.schedule", INVALID, error)
    yield from validate_non_negative_fields(
        spec,
        "spec",
        "starting_deadline_seconds",
        "successful_jobs_history_limit",
        "failed_jobs_history_limit",
    )
    zone = untyped.get("timeZone")
    if zone in ("", "Local"):
        message = "timeZone must be nil or the name of a time zone, like Europe/Amsterdam"
        yield Cause("spec.timeZone", INVALID, message)
    yield from validate_untyped_fields(untyped, "batch/v1/CronJobSpec", "spec")
    job_spec = spec.job_template.spec
    job_path = "spec.jobTemplate.spec"
    yield from _validate_job_spec(job_spec, job_path)
    if job_spec.selector is not None:
        yield Cause(f"{job_path}.selector", INVALID, "`selector` will be auto-generated")
    if job_spec.rest.get("manualSelector") is True:
        yield Cause(f"{job_path}.manualSelector", NOT_SUPPORTED, "must be false or unset")


# -- changes --------------------------------------------------------------------------------------

_IMMUTABLE_JOB_FIELDS = (
    "completionMode",
    "podFailurePolicy",
    "successPolicy",
    "backoffLimitPerIndex",
    "managedBy",
)


def validate_job_spec_update(old: Job, new: Job) -> Causes:
    """Validate that an update leaves a Job's immutable fields alone (``ValidateJobSpecUpdate``)."""
    old_spec = old.spec
    new_spec = new.spec
    if not _is_elastic_indexed_job(new_spec):
        yield from validate_immutable(
            old_spec.completions, new_spec.completions, "spec.completions"
        )
    yield from validate_immutable(old_spec.selector, new_spec.selector, "spec.selector")
    if not _is_scheduling_only_update(old, new_spec.template):
        yield from validate_immutable(old_spec.template, new_spec.template, "spec.template")
    before = _untyped_spec_fields(old_spec)
    after = _untyped_spec_fields(new_spec)
    for key in _IMMUTABLE_JOB_FIELDS:
        yield from validate_immutable(before.get(key), after.get(key), f"spec.{key}")


def _is_elastic_indexed_job(spec: JobSpec) -> bool:
    """Return whether completions may change: the Job is Indexed and it equals parallelism."""
    return spec.is_indexed and spec.completions == spec.parallelism


def _without_scheduling_gates(template: PodTemplate) -> PodTemplate:
    return evolve(template, spec=with_untyped_field(template.spec, "schedulingGates", None))


def _is_scheduling_only_update(old: Job, new_template: PodTemplate) -> bool:
    """Return whether only scheduling directives change, on a suspended Job that has not started."""
    if not old.spec.suspend or old.status.start_time is not None:
        return False
    old_template = old.spec.template
    old_template = _without_scheduling_gates(old_template)
    new_template = _without_scheduling_gates(new_template)
    before, after = (each.spec.affinity or Affinity() for each in (old_template, new_template))
    if evolve(before, node_affinity=after.node_affinity) != after:
        return False
    # Copy the mutable fields into the old template; any other change then shows as a difference.
    updated_spec = evolve(
        old_template.spec,
        node_selector=new_template.spec.node_selector,
        tolerations=new_template.spec.tolerations,
        affinity=new_template.spec.affinity,
    )
    metadata = evolve(
        old_template.metadata,
        labels=new_template.metadata.labels,
        annotations=new_template.metadata.annotations,
    )
    return evolve(old_template, metadata=metadata, spec=updated_spec) == new_template
