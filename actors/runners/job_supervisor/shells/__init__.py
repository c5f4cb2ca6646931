"""The commands that clients start in running attempts: `jobctl job exec` and `--interactive`."""
