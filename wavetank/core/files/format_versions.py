"""The version check that all readers of corpus, configuration, script and history files share."""

from __future__ import annotations

from wavetank.core.errors import BadInput, short_repr

IMPLICIT_FORMAT_VERSION = 1
"""The version of a file that does not state one."""


def check_format_version(version: object, newest: int, where: str) -> None:
    """Raise ``BadInput`` unless ``version`` is from 1 to ``newest``. ``where`` is its location."""
    if type(version) is not int or version < 1:
        found = short_repr(version)
        if isinstance(version, str) and version.isdigit():
            found += "; remove the quotes"
        raise BadInput(f"{where}: version: expected a number such as {newest}, found {found}")
    if version > newest:
        raise BadInput(
            f"{where}: version {version} needs a newer wavetank; this one reads up to {newest}"
        )
