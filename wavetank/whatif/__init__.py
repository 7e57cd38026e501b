"""What comes of draining, upgrading, losing, adding and removing nodes, or of scaling.

``running.py`` runs drains in a world of the model that has taken the cluster over (``seeding.py``).
``cluster.py`` looks ahead with the same decisions and no world: for orders, losses and sizes;
``ahead.py`` asks feasibility whether anybody could do better.
"""
