"""The engine behind ``wavetank check`` and the tests of applications.

It takes a cluster, disturbances, claims and a budget. It returns what was covered, or a failure
with its cause and a tried fix. It knows no machine and no finding. ``placement`` and
``placing`` answer whether all pods can be scheduled, for ``place`` and ``wavetank feasible``.

- ``turns.py``: plays the runs that searches offer, in turns and from one budget.
- ``client.py``: the protocol, which ``cluster_client.py`` implements for plain runs.
- ``search.py``: a client's searches, first on a slice. ``timelines.py``, ``search_order.py``,
  ``climb.py`` and ``lineage.py`` make their offers.
- ``questions.py``: the default questions about each Service, whose results are in ``answers.py``.
  ``question_client.py`` asks one through ``search``, on a slice from ``question_clusters.py``.
- ``operations/``: whether routine operations complete in the whole cluster.
- ``fixes/``: the remedies, and the search for those that work.
- ``acceptance/``: the findings and outages that a user has accepted.

May import: ``core``, ``manifests``, ``search`` and ``report``.
"""
