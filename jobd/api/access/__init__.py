"""Routes for tokens, browser sessions, single sign-on and secrets."""
