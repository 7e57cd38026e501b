"""Runs an operator inside wavetank's own process, as release c07ea808 did.

wavetank itself now starts each operator in a sandboxed process: see ``operators.runner``. These
modules serve programs that assemble a run from the released event loop, sockets and patches.
"""

REPLACEMENTS = {"": "wavetank.programs.operators.runner:run_operator"}
