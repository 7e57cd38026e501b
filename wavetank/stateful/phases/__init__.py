"""The phases of a machine's test, which ``runner.py`` calls in order."""
