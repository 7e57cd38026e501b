"""The word that starts a command's last line of output."""

VERDICT_BY_EXIT_CODE = {0: "PASSED", 1: "FAILED", 3: "UNDECIDED", 130: "INTERRUPTED"}
"""The verdict, by exit code."""
