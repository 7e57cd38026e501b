"""Serves a simulated cluster over HTTP to real clients: kubectl, operators, client libraries."""

from wavetank.serve.cluster import Cluster as Cluster
from wavetank.serve.cluster import serving as serving
