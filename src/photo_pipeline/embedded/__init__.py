"""Run embedded RabbitMQ and MongoDB servers with all data in one folder.

Libraries such as testcontainers need a container engine, which these servers must do without.
"""
