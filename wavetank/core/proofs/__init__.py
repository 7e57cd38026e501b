"""Runs the proofs of ``invariants/proofs``, and checks the model against them."""
