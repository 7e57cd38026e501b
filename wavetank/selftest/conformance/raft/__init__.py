"""Runs the data-driven test scripts of etcd's Raft library on the model.

A script has a command, ``----``, and the expected output. To write one, leave the output empty at
first, and the suite prints the model's output as a difference. wavetank adds the command
``read-index NODE NAME``, and the ``add-nodes`` options ``max-size-per-msg``,
``max-inflight-bytes``, ``max-uncommitted-size`` and ``disable-proposal-forwarding``.
"""
