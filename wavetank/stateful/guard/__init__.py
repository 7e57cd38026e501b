"""Keeps a test away from real clusters, and a rule away from all servers that it does not allow.

``scope.py`` installs the guard. ``default_cluster.py`` leads default configurations to the address
in ``simulated_address.py``. ``connections.py``, ``grpc_calls.py`` and ``child_processes.py`` notice
what the test is about to reach, and ``guard.py`` decides, with the list of ``user_clusters.py``.

It prevents mistakes. It is no sandbox for code that tries to escape.
"""
