"""StatefulSet controller: manages ordered pods with stable names and their own volumes."""
