"""An oracle for the search of a default machine test.

``applications`` generates a small application from a seed, and ``features`` adds a quota, an
autoscaler, volumes, a load or limits for a Job. ``sampler`` plays random runs of it, and ``claims``
states what the worst of them just violates. The default test must refute each such claim;
``verdicts`` runs it. If it passes, ``misses`` finds what the sampler's witness needs.
``cells`` holds the table of ``check`` against the same sampler.

For a ``FullMachine``, ``control_planes`` generates hosts, faults and a procedure. ``scripts`` plays
one run of them, ``brute_force`` chooses the runs, and ``control_plane_claims`` states the claims.
"""
