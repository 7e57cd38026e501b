"""Finding Python modules and their values: invariants, the user's files, optional packages."""
