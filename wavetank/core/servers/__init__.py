"""What wavetank's servers on the loopback share."""
