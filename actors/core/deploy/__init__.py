"""Deploy an app: check a new version, make it current, and store its classes and schedules."""
