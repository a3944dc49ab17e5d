"""Exit with 0 if the role in this container is ready, else with 1.

Requests /readyz from the probe port. It runs every few seconds in every container, so it imports as
little as possible.
"""

import os
import socket
import sys

TIMEOUT_S = 4.0  # below the timeout of the health check, which prints no reason

port = int(os.environ["PHOTO_HEALTH_PORT"])
try:
    with socket.create_connection(("127.0.0.1", port), TIMEOUT_S) as connection:
        connection.sendall(b"GET /readyz HTTP/1.0\r\n\r\n")
        with connection.makefile("r", encoding="utf-8", newline="\r\n") as response:
            status_line, *_, checks = response.read().splitlines()
except (OSError, ValueError) as error:
    sys.exit(f"port {port}: {error}")
print(checks)  # `docker inspect` shows this output as the reason
sys.exit(" 200 " not in status_line)
