"""Handle the files in a job's folder: sent files, secrets, volumes and saved state."""
