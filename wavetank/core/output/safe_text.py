"""Escapes what a terminal, a CI runner, ``patch`` or ``git apply`` would act on.

Messages quote manifests, file names and assertions as they are. The code that prints them calls
:func:`escape_output`, which changes nothing when it is called again.

The pytest plugin imports this in every run, so it must not import the simulator.
"""

from __future__ import annotations

import re

from wavetank.core.output.log_commands import escape_log_commands
from wavetank.core.secrets.secret_texts import hide_in_message

_INVISIBLE_CHARACTERS = (
    *(0x061C, 0x200B, 0x200E, 0x200F, 0xFEFF),
    *(*range(0x2028, 0x202F), *range(0x2060, 0x206A)),
    *range(0xDC80, 0xDD00),  # the bytes of a file name that is not UTF-8
)

CONTROL_CHARACTER_ESCAPES = {
    **{code: f"\\x{code:02x}" for code in (*range(9), *range(11, 32), *range(127, 160))},
    **{code: f"\\u{code:04x}" for code in _INVISIBLE_CHARACTERS},
}
"""Escapes for characters that move the cursor, set colours or reverse the direction of text.

Tab and line feed pass through.
"""

_DIFF_SYNTAX = re.compile(
    r"""^([ \tX]*)(?=
        (?:-\ )*---[ \t] | \+\+\+[ \t] | \*\*\*[ \t] | Index: | Prereq: | diff\ -  # a file's header
        | @@\ - | \d[\d,]*[acd][\d,]*[ \t]*$  # a hunk of a unified, normal or ed diff
    )(.)""",
    re.MULTILINE | re.VERBOSE,
)
"""The lines at which ``patch`` starts to read a diff (``intuit_diff_type`` in its src/pch.c).

It skips blanks and ``X`` before them. ``git apply`` accepts only some of these lines.
"""


def escape_commands(text: str) -> str:
    """Escape what a terminal or a CI runner would take as a command. A diff remains one."""
    return escape_log_commands(text.translate(CONTROL_CHARACTER_ESCAPES))


def escape_output(text: str) -> str:
    """Hide Secrets' values. Escape commands, and the start of each line that could start a diff."""
    return _DIFF_SYNTAX.sub(
        lambda found: f"{found[1]}\\x{ord(found[2]):02x}", escape_commands(hide_in_message(text))
    )
