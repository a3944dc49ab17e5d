"""Steps across several stores that requests, jobs and workers share."""
