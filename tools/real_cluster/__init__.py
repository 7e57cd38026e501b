"""Run unchanged plain tests on a real cluster: ``python -m tools.real_cluster PYTEST_ARGUMENTS``.

README.md says what is real and what is supported.

- Start-up: ``__main__.py`` enters the sandbox, where ``inside.py`` runs pytest with ``plugin.py``.
- What a test calls: ``simulation.py``, ``kubectl.py``, ``state.py``, ``unsupported.py``.
- What a test declares: ``manifests.py``, ``behaviours.py``.
- The cluster: ``cluster.py``, ``api.py``, ``node.py``, ``runtime.py``, ``link.py``,
  ``webhooks.py``.
"""
