"""What must hold of the controllers that users bring, whatever these are for."""
