"""Days of finished jobs and runs in a store with several evicting nodes."""
