"""What the searches, the explanation and all instances of one machine's test share."""
