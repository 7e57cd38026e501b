"""Searches a test function that takes ``tank``, as the only procedure of a machine.

- ``search.py``: starts that search, and again for each new claim.
- ``machine.py``: builds the class from the options of the mark.
- ``run.py``: one run, from the set-up of the fixtures to their teardown.
- ``claims.py``: turns the claims that runs make into the invariants of the class.
- ``play_on.py``: the time after the function, in which its claims are decided.
- ``function.py``: what the test's runner has to provide. pytest's is in ``plugin/``.
"""
