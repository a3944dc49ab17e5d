"""What travels through RabbitMQ: bodies, headers and dead letters."""
