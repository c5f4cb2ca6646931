"""Importing this module loads Apprise's plugins, which each sender would load for its URL."""

import apprise

apprise.Apprise.instantiate("json://127.0.0.1")
