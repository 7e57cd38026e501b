"""Mechanical fixes: edits of the manifests, which are tried before they are advised."""
