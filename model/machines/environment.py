"""A container's environment variables, as far as its manifest and ConfigMaps show them.

Models ``makeEnvironmentVariables`` (pkg/kubelet/kubelet_pods.go). A Secret's values are
never read.
"""

from __future__ import annotations

import re
from collections.abc import Mapping
from typing import Any

from wavetank.model.api.pod import Container
from wavetank.model.frozen_map import FrozenMap
from wavetank.model.machines.shell_words import UNKNOWN

ConfigMapData = FrozenMap[str, FrozenMap[str, str]]
"""The data of the ConfigMaps of a pod's namespace, by name."""

SecretKeys = FrozenMap[str, frozenset[str]]
"""The keys of the Secrets of a pod's namespace, by name."""

_NO_SECRETS: SecretKeys = FrozenMap()

REFERENCE_RE = re.compile(r"\$\$|\$\(([^)]*)\)")
"""Matches ``$(NAME)``, or an escaped dollar sign."""


def source_variables(
    source: Mapping[str, Any], config_maps: ConfigMapData, secret_keys: SecretKeys
) -> Mapping[str, str] | None:
    """Return the variables of one source in ``envFrom``, or None if their names are unknown."""
    keys = secret_keys.get((source.get("secretRef") or {}).get("name", ""))
    if keys is not None:
        return dict.fromkeys(sorted(keys), UNKNOWN)
    return config_maps.get((source.get("configMapRef") or {}).get("name", ""))


def container_environment(
    container: Container, config_maps: ConfigMapData, secret_keys: SecretKeys = _NO_SECRETS
) -> FrozenMap[str, str]:
    """Return the variables. ``UNKNOWN`` stands for an unknown value, and for unknown names."""
    found: dict[str, str] = {}
    for source in container.rest.get("envFrom") or ():
        data = source_variables(source, config_maps, secret_keys)
        prefix = source.get("prefix") or ""
        found |= {UNKNOWN: ""} if data is None else {prefix + k: v for k, v in data.items()}
    for variable in container.rest.get("env") or ():
        reference = (variable.get("valueFrom") or {}).get("configMapKeyRef") or {}
        data = config_maps.get(reference.get("name", ""))
        if not variable.get("valueFrom"):
            found[variable["name"]] = expand_references(str(variable.get("value") or ""), found)
        elif data is None or reference.get("key") in data:
            found[variable["name"]] = UNKNOWN if data is None else data[reference["key"]]
    return FrozenMap(found)


def expand_references(text: str, variables: Mapping[str, str]) -> str:
    """Replace each ``$(NAME)`` that is defined, as in ``env``, ``command`` and ``args``."""
    return REFERENCE_RE.sub(lambda m: "$" if m[1] is None else variables.get(m[1], m[0]), text)
