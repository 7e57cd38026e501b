"""Record what a real highly available control plane survives.

``python -m tools.real_control_plane --help`` lists the commands. The namespaces, the nodes, and
the way to start a process, are those of ``tools.real_nodes``.

- Formats: ``scenario.py``, ``steps.py``, ``parsing.py``, ``recording.py``, ``files.py``.
- On the host: ``__main__.py``, ``programs.py``.
- Inside the namespaces, with the standard library only:
  - the control plane: ``cluster.py``, ``layout.py``, ``network.py``, ``commands.py``,
    ``kubelet.py``, ``static_pod.py``, ``balancer.py``;
  - the worker nodes: ``nodes.py``, ``workload.py``;
  - its clients: ``api.py``, ``etcd.py``, ``etcdctl.py``, ``probes.py``, ``watcher.py``;
  - a run: ``inside.py``, ``recorder.py``, ``player.py``, ``journal.py``, ``summary.py``.
- In tests: ``replay.py``, ``simulated_probes.py``, ``simulated_nodes.py``, ``comparison.py``,
  ``node_comparison.py``.
"""
