"""The verbs that work alike for every kind: `get`, `logs`, `wait`, `retry` and `cancel`."""
