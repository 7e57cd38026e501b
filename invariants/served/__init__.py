"""What must hold of the clients of a served cluster."""
