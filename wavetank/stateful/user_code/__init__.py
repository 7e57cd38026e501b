"""Reads a user's test: its source, its call sites, and what it can change."""
