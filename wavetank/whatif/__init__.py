"""What comes of draining, upgrading, losing, adding and removing nodes, or of scaling.

``cluster.py`` plays it through with the model's scheduler, evictions and budgets, at any size;
``ahead.py`` asks feasibility whether anybody could do better; ``confirm.py`` runs a small cluster
again with every controller and kubelet.
"""
