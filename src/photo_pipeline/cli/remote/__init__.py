"""The commands that manage jobs, dead letters and the blocklist over HTTP, and what they share."""
