"""What a passing test says: its counts, its summary and its warnings."""
