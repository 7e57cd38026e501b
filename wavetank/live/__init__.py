"""A real etcd of three members under faults, and whether it keeps what it promises.

``members`` runs the processes, ``links`` is the network between them, ``clients``, ``watchers`` and
``leases`` ask and write ``notes``, ``faults`` strikes, ``run`` is all of that. ``judged`` reads
what was written, ``explained`` has the model do the same.
"""
