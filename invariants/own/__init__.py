"""Generic invariants for user-supplied controllers, independent of their purpose."""
