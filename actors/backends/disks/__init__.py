"""Write, copy and sync files, and hold some of the disk's space back."""
