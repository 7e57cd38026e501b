"""What a rule or a plain test calls: ``kubectl``, ``etcdctl``, ``hosts`` and the rest."""
