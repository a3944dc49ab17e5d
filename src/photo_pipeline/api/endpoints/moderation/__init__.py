"""The endpoints for reports, the review queue and the decisions of moderators."""
