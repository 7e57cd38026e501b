"""The setting of Python's garbage collector that commands and Hypothesis tests share."""

GC_THRESHOLD = 200_000
"""Number of allocations between garbage collections (Python's default is 700).

wavetank creates almost no reference cycles, and collection takes a tenth of a command's startup
time at the default.
"""
