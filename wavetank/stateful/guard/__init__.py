"""Keeps a test away from real clusters, and a rule away from all servers that it does not allow.

``scope.py`` installs the guard of a test. ``process_guard.py`` has a second one, for the code
around tests, which lasts until the process exits. ``origins.py`` knows whose code is running, and
``permission.py`` lets a block use a real cluster on purpose.

``default_cluster.py`` leads default configurations to the address in ``simulated_address.py``, and
``child_environment.py`` does so for child processes. ``connections.py``, ``grpc_calls.py`` and
``child_processes.py`` notice what the code is about to reach, and ``guard.py`` decides, with the
list of ``user_clusters.py``.

It prevents mistakes. It is no sandbox for code that tries to escape.
"""
