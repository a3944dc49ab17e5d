# Publishes the site at PHOTO_PUBLIC_URL. Caddy obtains and renews the certificate: docs/operations/proxy.md.

services:
  caddy:
    image: docker.io/library/caddy:2
    # ./photo-pipeline derives both variables from the site's settings. A derived variable needs a default, because
    # an upgrade builds with the .env of the previous release.
    command: [caddy, reverse-proxy, --from, "${PROXY_URL:-}", --to, "${PROXY_TARGET:-api:8000}"]
    environment:
      XDG_CONFIG_HOME: /data
    volumes: ["certificates:/data"]
    ports: ["80:80", "443:443", "443:443/udp"]
    networks: [outside]
    healthcheck: # so that `up` notices if Caddy ends at once
      test: [CMD, caddy, version]
      interval: 10s
    restart: unless-stopped
    read_only: true
    cap_drop: [ALL]
    cap_add: [NET_BIND_SERVICE]
    security_opt: ["no-new-privileges:true"]
    logging:
      driver: json-file
      options: {max-size: 10m, max-file: "3"}
    mem_limit: 512m
    pids_limit: 512

volumes:
  certificates:
