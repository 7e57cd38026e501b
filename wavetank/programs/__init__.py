"""Testing real programs against the simulated cluster.

``serve`` is the API server that they talk to. ``operators`` tests a user's operator,
``kubernetes`` runs the real controllers and scheduler (``hunt --real``), and ``etcd`` launches a
real etcd. ``processes`` holds the child processes and sockets of all three.

May import: ``core``, ``manifests``, ``search``, ``report``, ``http_api`` and ``stateful``.
"""
