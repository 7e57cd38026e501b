"""The word that starts a command's last line of output."""

VERDICTS = {0: "PASSED", 1: "FAILED", 3: "UNDECIDED", 130: "INTERRUPTED"}
"""The verdict, by exit code."""
