"""Serves a simulated cluster over HTTP to real clients: kubectl, operators, client libraries."""

from wavetank.programs.serve.cluster import Cluster as Cluster
from wavetank.programs.serve.cluster import serving as serving
