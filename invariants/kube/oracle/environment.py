"""Reference computation of a container's environment variables.

Source: Kubernetes API reference (``env`` and ``envFrom`` of a Container; EnvVar).
"""

from __future__ import annotations

import re
from collections.abc import Mapping

from wavetank.model.api.pod import Container
from wavetank.model.frozen_map import FrozenMap
from wavetank.model.machines.shell_words import UNKNOWN


def variables_of(
    container: Container, config_maps: Mapping[str, Mapping[str, str]]
) -> FrozenMap[str, str]:
    """Return the variables: a later source overrides an earlier one, and ``env`` overrides all.

    A name or a value that neither the manifest nor ``config_maps`` shows is ``UNKNOWN``.
    """
    variables: dict[str, str] = {}
    for source in container.rest.get("envFrom") or ():
        name = (source.get("configMapRef") or {}).get("name", "")
        if name not in config_maps:
            variables[UNKNOWN] = ""
        for key, value in config_maps.get(name, {}).items():
            variables[(source.get("prefix") or "") + key] = value
    for entry in container.rest.get("env") or ():
        match entry.get("valueFrom") or None:
            case None:
                variables[entry["name"]] = _expand(str(entry.get("value") or ""), variables)
            case {"configMapKeyRef": {"name": name, "key": key}} if name in config_maps:
                if key in config_maps[name]:
                    variables[entry["name"]] = config_maps[name][key]
            case _:
                variables[entry["name"]] = UNKNOWN
    return FrozenMap(variables)


def _expand(value: str, earlier: Mapping[str, str]) -> str:
    """Replace ``$$`` with ``$``, and ``$(NAME)`` with an earlier variable if there is one."""
    replacements = {"$$": "$"} | {f"$({name})": text for name, text in earlier.items()}
    parts = re.split(r"(\$\$|\$\([^)]*\))", value)
    return "".join(replacements.get(part, part) for part in parts)
