"""Routes for events, triggers, hooks, webhooks and registrations."""
