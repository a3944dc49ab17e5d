"""Access control: API keys, browser sessions, and users that a proxy has authenticated."""
