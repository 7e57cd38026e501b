"""Scenario search for the ``kube`` model: a fuzzer whose inputs are a cluster and a script.

Clusters have boundary values, overlapping selectors, orphans and old revisions. Users edit any
generated field and edit it back, by update, patch, server-side apply, or the ``scale`` and
``resize`` subresources. Scripts fail or delay requests, suspend API handlers, let caches lag or
miss events, and replace objects by others of the same name. ``player.py`` lists their commands, and
``seed_corpus.py`` has the format of a seed.
"""
