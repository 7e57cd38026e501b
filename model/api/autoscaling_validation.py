"""Validation of HorizontalPodAutoscalers: replica bounds, metrics and scaling behavior.

Models ``pkg/apis/autoscaling/validation/validation.go`` and follows the conventions of
``validation``. An autoscaling/v1 object is converted to v2 before it is validated.
"""

from __future__ import annotations

from collections.abc import Iterator

from wavetank.model.api.autoscaling import HorizontalPodAutoscaler
from wavetank.model.api.causes import (
    FORBIDDEN,
    INVALID,
    NOT_SUPPORTED,
    REQUIRED,
    Cause,
    FeatureGateCause,
)
from wavetank.model.api.feature_gates import gate_hint
from wavetank.model.api.json_mapping import UntypedFields
from wavetank.model.api.untyped_fields import enumerate_list_field, nested_object, string_field
from wavetank.model.frozen_map import FrozenMap

Causes = Iterator[Cause]


def validate_autoscaler(obj: HorizontalPodAutoscaler) -> Causes:
    """Validate a HorizontalPodAutoscaler."""
    spec = obj.spec
    if spec.min_replicas < 1:
        hint = gate_hint("HPAScaleToZero") if spec.min_replicas == 0 else ""
        cause = FeatureGateCause if hint else Cause
        yield cause("spec.minReplicas", INVALID, f"must be greater than or equal to 1{hint}")
    if spec.max_replicas < 1:
        yield Cause("spec.maxReplicas", INVALID, "must be greater than 0")
    if spec.max_replicas < spec.min_replicas:
        what = f"must be greater than or equal to minReplicas, {spec.min_replicas}"
        yield Cause("spec.maxReplicas", INVALID, what)
    for field in ("kind", "name"):
        if not getattr(spec.scale_target_ref, field):
            yield Cause(f"spec.scaleTargetRef.{field}", REQUIRED, "the field is missing")
    raw_spec: UntypedFields = FrozenMap({"metrics": spec.metrics, "behavior": spec.behavior})
    for number, metric in enumerate_list_field(raw_spec, "metrics"):
        yield from _validate_metric_spec(metric, f"spec.metrics[{number}]")
    for field in ("scaleUp", "scaleDown"):
        rules = nested_object(raw_spec, "behavior", field)
        if rules:
            yield from _validate_scaling_rules(rules, f"spec.behavior.{field}")


METRIC_SOURCE_FIELDS = {
    "Object": "object",
    "Pods": "pods",
    "Resource": "resource",
    "ContainerResource": "containerResource",
    "External": "external",
}
"""The MetricSpec field that holds the details of each metric source type."""


def _validate_metric_spec(metric: UntypedFields, path: str) -> Causes:
    type = string_field(metric, "type")
    given = [field for field in METRIC_SOURCE_FIELDS.values() if metric.get(field) is not None]
    wanted = METRIC_SOURCE_FIELDS.get(type)
    if not type:
        yield Cause(f"{path}.type", REQUIRED, "must specify a metric source type")
    if wanted is None:
        what = f"expected one of {', '.join(METRIC_SOURCE_FIELDS)}, found {type!r}"
        yield from [Cause(f"{path}.type", NOT_SUPPORTED, what)] * 2  # Kubernetes checks this twice
    elif wanted not in given:
        what = "must populate information for the given metric source"
        yield Cause(f"{path}.{wanted}", REQUIRED, what)
    for field in given if len(given) != 1 else ():
        if field != wanted:
            what = "must populate the given metric source only"
            yield Cause(f"{path}.{field}", FORBIDDEN, what)
    if given:
        yield from _validate_metric_source(nested_object(metric, given[0]), f"{path}.{given[0]}")


def _validate_metric_source(source: UntypedFields, path: str) -> Causes:
    is_resource = path.endswith(("resource", "Resource"))
    if is_resource and not string_field(source, "name"):
        yield Cause(f"{path}.name", REQUIRED, "must specify a resource name")
    elif not is_resource and not string_field(nested_object(source, "metric"), "name"):
        yield Cause(f"{path}.metric.name", REQUIRED, "must specify a metric name")
    target, at = nested_object(source, "target"), f"{path}.target"
    type, utilization = string_field(target, "type"), target.get("averageUtilization")
    if not type:
        yield Cause(f"{at}.type", REQUIRED, "must specify a metric target type")
    if type not in ("Utilization", "Value", "AverageValue"):
        yield Cause(f"{at}.type", INVALID, "must be either Utilization, Value, or AverageValue")
    if utilization is not None and utilization < 1:
        yield Cause(f"{at}.averageUtilization", INVALID, "must be greater than 0")
    for key in ("value", "averageValue"):
        if target.get(key) == "0" or string_field(target, key).startswith("-"):
            yield Cause(f"{at}.{key}", INVALID, "must be greater than 0")
    if path.endswith(".pods") and target.get("averageValue") is None:
        yield Cause(f"{at}.averageValue", REQUIRED, "the field is missing")
    if not is_resource:
        return
    if utilization is None and target.get("averageValue") is None:
        what = "must set either a target raw value or a target utilization"
        yield Cause(f"{at}.averageUtilization", REQUIRED, what)
    elif utilization is not None and target.get("averageValue") is not None:
        what = "may not set both a target raw value and a target utilization"
        yield Cause(f"{at}.averageValue", FORBIDDEN, what)


def _validate_scaling_rules(rules: UntypedFields, path: str) -> Causes:
    """Validate the scaling rules for one direction (scaleUp or scaleDown)."""
    window, choice = rules.get("stabilizationWindowSeconds"), rules.get("selectPolicy")
    if window is not None and not 0 <= window <= 3600:
        what = "must be greater than or equal to 0 and at most 3600"
        yield Cause(f"{path}.stabilizationWindowSeconds", INVALID, what)
    if choice is not None and choice not in ("Max", "Min", "Disabled"):
        yield Cause(f"{path}.selectPolicy", NOT_SUPPORTED, "expected Max, Min or Disabled")
    if not rules.get("policies"):
        yield Cause(f"{path}.policies", REQUIRED, "must specify at least one Policy")
    for number, policy in enumerate_list_field(rules, "policies"):
        at = f"{path}.policies[{number}]"
        if string_field(policy, "type") not in ("Pods", "Percent"):
            yield Cause(f"{at}.type", NOT_SUPPORTED, "expected Pods or Percent")
        if (policy.get("value") or 0) <= 0:
            yield Cause(f"{at}.value", INVALID, "must be greater than zero")
        if not 1 <= (policy.get("periodSeconds") or 0) <= 1800:
            yield Cause(f"{at}.periodSeconds", INVALID, "must be greater than 0, at most 1800")
