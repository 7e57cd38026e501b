"""Reading of the traces of the first release, 07ac9cd9. Imported only for such a trace."""
