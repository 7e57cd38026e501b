"""Conformance suites: compare the model with real components and their recordings.

The format of each written input is documented at the top of a file:

- request cases: ``kubernetes/record/cases.py``, with examples in
  ``tests/selftest/conformance/cases/``;
- control plane scenarios: ``cluster/scripts.py``, with examples in
  ``tests/selftest/conformance/stories/``;
- scenes: ``scenes/script.py``, with examples in the YAML files next to it;
- kubelet scenarios: ``kubelet/stories.yaml``, which also has the examples.

``core/script_words.py`` declares the words that they share.
"""
