"""Keep a local folder and its workspace in step."""
