"""The system model: pure values and functions, with no I/O, clock or randomness."""
