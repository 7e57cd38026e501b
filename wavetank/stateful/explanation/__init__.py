"""What follows the searches: shrinks and explains a failure, or finds the limits of a pass."""
