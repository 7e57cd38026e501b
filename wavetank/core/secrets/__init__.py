"""What counts as a password or a Secret's value, and its removal from what is written."""
