"""What a machine class declares, and the initial states that follow from it."""
