"""Runs the clients of ``concurrently``.

``scheduler.py`` runs their tasks in the order that ``dispatcher.py`` decides, ``lifetimes.py``
starts and ends the tasks, and ``interrupter.py`` applies the planned turns and interruptions.
``calls/processes/`` makes each client a process.
``searches/inside_calls`` searches their schedules, ``traces/races.py`` explains a failure, and
``passes/schedule_summary.py`` says what a pass has covered.
"""
