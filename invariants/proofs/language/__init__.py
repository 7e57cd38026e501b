"""The language of the proofs: formulas, transition systems, obligations and an interpreter."""
