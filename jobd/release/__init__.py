"""Releases: the archive that installs JobD, its builder, and the release that this process runs."""
