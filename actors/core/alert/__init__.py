"""Alerts: hooks that report changes of health. A *destination* is one URL of one alert."""
