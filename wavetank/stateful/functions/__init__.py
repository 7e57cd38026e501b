"""Searches a test function that takes ``tank``, as the only procedure of a machine.

- ``search.py``: starts that search, or a replay.
- ``machine.py``: the class of ``tank``, with the options of the test's marks.
- ``run.py``: one run, from the set-up of the fixtures to their teardown.
- ``claim_names.py``: the names of the claims that a run makes.
- ``play_on.py``: the time after the function, in which its claims are decided.
- ``function.py``: what the test's runner has to provide. pytest's is in ``plugin/``.
"""
