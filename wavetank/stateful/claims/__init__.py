"""What must stay true: one-line claims, invariants with deadlines, and their subjects."""
