"""How wavetank calls Hypothesis: its settings, test contexts and strategies."""
