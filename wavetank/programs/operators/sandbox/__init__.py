"""The code that runs inside a Python operator's process.

``main`` is a fork server: a clean interpreter that imports only the operator's libraries, and forks
one process for each start of the operator. That process has simulated time, deterministic threads
and no network. It exchanges bytes with the simulator through a pipe, and only one of the two runs
at any moment.

These modules import only the standard library, ``core/interception`` and each other.
"""
