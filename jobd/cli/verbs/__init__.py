"""The verbs that work alike for every kind, such as `get`, `wait`, `pause` and `delete`."""
