"""Topics: the format of records, the copies of a partition, and the groups that read them."""
