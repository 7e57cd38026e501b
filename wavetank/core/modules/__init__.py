"""Finding Python modules: the built-in invariants, the user's files, and optional packages."""
