"""One run of one machine instance: its steps, its checks and its end, whoever chooses the steps."""
