"""Runs the clients of ``concurrently``.

``scheduler.py`` runs their tasks, ``lifetimes.py`` starts and ends them, and ``interrupter.py``
chooses turns and interruptions. ``calls/processes/`` makes each client a process.
``searches/inside_calls`` searches their schedules, ``traces/races.py`` explains a failure, and
``passes/schedule_summary.py`` says what a pass has covered.
"""
