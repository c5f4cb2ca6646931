"""Keep what attempts leave behind: their artifacts, logs and outputs."""
