"""Runs the clients of ``concurrently``. ``scheduler.py`` is the place to begin.

``searches/inside_calls`` searches their schedules, ``traces/races.py`` explains a failure, and
``passes/schedule_summary.py`` says what a pass has covered.
"""
