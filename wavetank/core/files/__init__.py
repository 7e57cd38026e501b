"""Reading the user's files, and saving wavetank's own without losing any."""
