"""The engine that serves the Container Runtime Interface (CRI): containerd."""
