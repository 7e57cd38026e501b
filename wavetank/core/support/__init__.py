"""Shared infrastructure: errors, deadlines, interrupts and bundled files."""
