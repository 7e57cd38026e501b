"""Infrastructure shared by the whole harness: errors, deadlines, interrupts, bundled files."""
