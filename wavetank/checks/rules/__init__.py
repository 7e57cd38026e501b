"""Checks of manifests. Every module here is discovered, so a new one needs no registration.

A module defines any of these tuples:

- ``FINDING_TYPES``: its types of findings. ``FindingType(id, headline)`` is enough.
- ``STATIC_CHECKS``: functions of the manifests. What they yield is reported. If a finding has an
  ``Experiment``, it is run to attach a trace.
- ``HISTORY_CHECKS``: as those, for what a dump records. No edit changes the past, so only the
  experiment shows whether a fix works.
- ``CONFIRMED_CHECKS``: functions of the manifests that yield suspected findings, each with an
  ``Experiment``. One is reported only if its experiment violates the invariant.
- ``SIMULATED_CHECKS``: functions of the manifests and the ``KubeConfig`` built from them, which
  run their own simulation. They must bound it in steps, not in time.
- ``CAPACITY_CHECKS``: as those, with a limit for the solver. They depend on the size of the nodes.
- ``TRAFFIC_CHECKS``: as those, with the Services in which routine operations cause an outage, the
  engine's answers, and a function that says whether a finding needs a trace.

For example::

    DUPLICATE = FindingType("env-duplicate", "Environment variable is set twice")

    def check_env(manifests: Manifests) -> Iterator[ManifestFinding]:
        ...
        yield ManifestFinding(
            DUPLICATE,
            (f"{title} sets {name} twice",),
            "remove one of the two entries",
            Severity.WARNING,
            about="Deployment default/web",
            subject=name,
            field_path="spec.template.spec.containers[0].env[3]",
        )

    FINDING_TYPES = (DUPLICATE,)
    STATIC_CHECKS = (check_env,)

``about`` and ``field_path`` give the finding its file and line, and ``about`` and ``subject`` its
identity. See ``Severity`` for the choice of a severity. The first line of the story should stand
alone, because a report may print no other. State what the input does not show in ``missing`` and
``assumes``, and leave the consequences to ``checks/grading.py``.
"""

from __future__ import annotations

from functools import cache
from importlib import import_module
from typing import Any

from wavetank.core.modules.discovery import modules_below


@cache
def collect_rule_declarations(name: str) -> tuple[Any, ...]:
    """Return the items of the tuple ``name`` from all modules here, in order of module name."""
    modules = map(import_module, modules_below(__name__))
    return tuple(item for module in modules for item in getattr(module, name, ()))
