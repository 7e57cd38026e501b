"""The keywords with which 0.7.0 set a machine up for the trace of an earlier release."""

from __future__ import annotations

from collections.abc import Callable
from typing import Any

from attrs import fields_dict, frozen

from wavetank.compat.cluster_rules import CONTAINER_RULES, FORMAT_8_RULES
from wavetank.model.cluster.legacy_switches import LEGACY_FLAGS
from wavetank.model.cluster.present_rules import switches_of, with_switches
from wavetank.stateful.options.cluster_defaults import PRESENT_DEFAULTS
from wavetank.stateful.options.trace_defaults import EarlierDefaults


def with_former_keywords(present: Callable[..., Any], *arguments: Any, **keywords: Any) -> Any:
    """Call ``load_machine_setup`` or ``MachineTest`` with the defaults that keywords describe."""
    former = {name: keywords.pop(name) for name in fields_dict(_Keywords) if name in keywords}
    defaults = _Keywords(**former)
    is_new_run = defaults == _Keywords()
    return present(*arguments, **keywords, defaults=PRESENT_DEFAULTS if is_new_run else defaults)


@frozen
class _Keywords(EarlierDefaults):
    """Derives the switches from the other fields, since there is no trace that has them."""

    def with_rules(self, config: Any) -> Any:
        switches = switches_of(config).difference(LEGACY_FLAGS)
        if self.for_old_trace:
            switches = switches.difference(FORMAT_8_RULES)
        if self.has_old_containers:
            switches = switches.difference(CONTAINER_RULES)
        if self.trace_format <= 9:
            switches -= {"crashes_stand_ins"}
        if self.trace_format <= 10:
            switches -= {"precise_outages", "copies_topology_labels"}
        return with_switches(config, switches)
