"""Readers for recorded client histories, the input of the linearizability checker."""
