"""The runnable models (``raft``, ``kube``, ``full`` and others), assembled for the simulator."""
