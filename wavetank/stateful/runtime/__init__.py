"""The simulated runtime of a user's rule: its calls, time, randomness and forced end."""
