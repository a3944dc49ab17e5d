"""Run embedded RabbitMQ and MongoDB servers with all data in one folder."""
