"""Programs that we did not write end with the same files as in a shell: `scripts/test programs`."""
