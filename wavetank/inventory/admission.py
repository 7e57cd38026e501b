"""Pods as a scheduler would get them: with what the API server adds from other objects."""

from __future__ import annotations

from collections import defaultdict

from attrs import evolve

from wavetank.invariants.feasibility import PodGroup
from wavetank.inventory.workloads import namespace_labels, near_by_name
from wavetank.manifests import Manifests
from wavetank.model.api.affinity import PodAffinity, PodAffinityTerm
from wavetank.model.api.carried import items_of, text_of, within
from wavetank.model.api.kinds import kind_named
from wavetank.model.api.meta import ObjectMeta
from wavetank.model.api.pod import Pod, PodSpec
from wavetank.model.api.selectors import Requirement
from wavetank.model.apiserver.admission.limits import Amounts, amounts_in, with_defaults
from wavetank.model.apiserver.admission.priority import class_of
from wavetank.model.apiserver.admission.runtimes import where_it_is


class Admission:
    """What the manifests say of pods. ``missing``: kind and name of classes that were asked for."""

    def __init__(self, manifests: Manifests) -> None:
        self.namespaces = namespace_labels(manifests)
        self.selects_namespaces = False
        self.priorities = manifests.of_kind("PriorityClass")
        self.runtimes = {each.metadata.name: each for each in manifests.of_kind("RuntimeClass")}
        self.missing: dict[str, set[str]] = defaultdict(set)
        self.defaults: dict[str, list[Amounts]] = defaultdict(list)
        for each in manifests.of_kind("LimitRange"):
            self.defaults[each.metadata.namespace] += [
                amounts_in(within(item, "defaultRequest"))
                for _, item in items_of(each.spec.rest, "limits")
                if text_of(item, "type") == "Container"
            ]

    def admit(self, group: PodGroup, is_new: bool) -> PodGroup:
        """The group with terms that need no other object; a new one as a server admits it."""
        spec = self._created(group) if is_new else group.spec
        if spec.affinity is not None:
            near, apart = spec.affinity.pod_affinity, spec.affinity.pod_anti_affinity
            terms = (*spec.affinity.pod, *spec.affinity.pod_anti)
            self.selects_namespaces |= any(term.rest.get("namespaceSelector") for term in terms)
            affinity = evolve(
                spec.affinity,
                pod_affinity=_with_label_keys(near, group),
                pod_anti_affinity=_with_label_keys(apart, group),
            )
            spec = near_by_name(evolve(spec, affinity=affinity), self.namespaces)
        return group if spec is group.spec else evolve(group, spec=spec)

    def _created(self, group: PodGroup) -> PodSpec:
        """Requests from limits and LimitRanges; priority, overhead and nodes from its classes."""
        spec = group.spec
        if spec.resources or any(each.limits for each in (*spec.containers, *spec.init_containers)):
            spec = kind_named(Pod.kind).defaults(Pod(ObjectMeta(), spec)).spec
        for requests in self.defaults[group.namespace]:
            spec, _ = with_defaults(spec, requests, {})
        name = text_of(spec.rest, "priorityClassName")
        if (name or self.priorities) and not spec.priority:
            if (found := class_of(name, self.priorities)) is None:
                self.missing["PriorityClass"].add(name)
            else:
                never = found.rest.get("preemptionPolicy") == "Never"
                rest = spec.rest.set("preemptionPolicy", "Never") if never else spec.rest
                spec = evolve(spec, priority=found.value, rest=rest)
        name = text_of(spec.rest, "runtimeClassName")
        if runtime := self.runtimes.get(name):
            spec = evolve(spec, overhead=runtime.overhead.pod_fixed) if runtime.overhead else spec
            spec = where_it_is(spec, runtime.scheduling) if runtime.scheduling else spec
        elif name:
            self.missing["RuntimeClass"].add(name)
        return spec


def _with_label_keys(terms: PodAffinity | None, group: PodGroup) -> PodAffinity | None:
    """``matchLabelKeys`` and ``mismatchLabelKeys`` as part of each selector."""

    def merged(term: PodAffinityTerm) -> PodAffinityTerm:
        more = [
            Requirement(key, operator, (group.labels[key],))
            for field, operator in (("matchLabelKeys", "In"), ("mismatchLabelKeys", "NotIn"))
            for key in term.rest.get(field) or ()
            if key in group.labels
        ]
        if not more or term.label_selector is None:
            return term
        every = tuple(dict.fromkeys((*term.label_selector.match_expressions, *more)))
        return evolve(term, label_selector=evolve(term.label_selector, match_expressions=every))

    return None if terms is None else evolve(terms, required=tuple(map(merged, terms.required)))
