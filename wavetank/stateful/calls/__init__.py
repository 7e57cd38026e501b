"""One call of a user's rule. ``rule_run.py`` runs it, and ``injector.py`` injects into it."""
