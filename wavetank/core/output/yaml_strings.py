"""Lets PyYAML write the subclasses of ``str`` that users read, which it otherwise rejects."""

from functools import cache

import yaml

from wavetank.core.output.brief import ReportLine
from wavetank.invariants.statements import MessageWithFacts
from wavetank.model.api.condition_status import ConditionStatus


@cache
def register_yaml_strings() -> None:
    """Make each of PyYAML's dumpers write them as plain strings."""
    for name in ("SafeDumper", "Dumper", "CSafeDumper", "CDumper"):
        if dumper := getattr(yaml, name, None):  # the last two need libyaml
            for kind in (ConditionStatus, MessageWithFacts, ReportLine):
                dumper.add_multi_representer(kind, lambda self, text: self.represent_str(str(text)))
