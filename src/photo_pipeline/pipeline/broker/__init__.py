"""Everything that uses aio-pika: connections, topology, publishing and consuming."""
