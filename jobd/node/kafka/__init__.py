"""The listener that serves JobD's topics and consumer groups to Kafka clients."""
