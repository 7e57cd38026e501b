"""What people who run a cluster expect of an ordinary day: rollouts, drains, Services."""
