"""``check --base``: compares the work tree with a Git revision, and judges only the change."""
