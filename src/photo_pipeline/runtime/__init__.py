"""What every process needs: settings, logging, health checks, shutdown, HTTP and texts."""
