"""The engine that serves the Container Runtime Interface (CRI): containerd.

CRI has no call that waits, so a container's thread polls. It sends only the image's stop signal, so
other signals come from a shell in the container, or from a node that runs as root. It has no secure
defaults, so each request names the seccomp profile and the masked paths. It has no ulimits, so an
attempt's mark is the name of a mount point.
"""
