"""The servers behind ``api_url``, ``kubeconfig`` and ``etcd_url``, for unmodified client libraries.

The simulated sockets ask ``servers.py`` for a connection. ``exchanges.py`` makes each request on it
a call of the procedure, which ``kubernetes.py`` or ``etcd.py`` answers from the machine's own run.
"""
