"""Invariants of the API server: reads, watches, writes, deletion and admission."""
