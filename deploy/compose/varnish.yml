# Adds Varnish to compose.yml, on port 8080: docs/guides/cdn.md.

services:
  notify: &purging
    # A shell extends the setting, because `environment` would replace the URLs of the settings files.
    entrypoint:
      - sh
      - -c
      - PHOTO_PURGE_URLS="$$ADDED_PURGE_URLS $$PHOTO_PURGE_URLS" exec photo-pipeline "$$@"
      - sh
    environment:
      ADDED_PURGE_URLS: http://varnish:6092 ${PHOTO_PURGE_URLS:-}
  api: *purging # with small.yml, it runs the role notify

  varnish:
    image: docker.io/library/varnish:9.0
    user: varnish
    entrypoint: [varnishd, -F, -n, /tmp/varnish, -f, /etc/varnish/compose.vcl]
    command: [-a, ":8080", -a, "purge=:6092", -s, "malloc,512m"]
    volumes: ["./deploy/varnish:/etc/varnish:ro"]
    tmpfs: ["/tmp:size=256m,mode=1777,exec"] # Varnish compiles its configuration there
    ports: ["${API_ADDRESS:-127.0.0.1}:${CACHE_PORT:-8080}:8080"]
    networks: [inside, outside]
    depends_on:
      # Varnish looks up the API's IP address only when it starts.
      api: {condition: service_started, restart: true}
    healthcheck:
      test: [CMD, varnishadm, -n, /tmp/varnish, status]
      interval: 10s
    restart: unless-stopped
    read_only: true
    cap_drop: [ALL]
    security_opt: ["no-new-privileges:true"]
    logging:
      driver: json-file
      options: {max-size: 10m, max-file: "3"}
    cpus: 1.0
    mem_limit: 1g
    pids_limit: 4096 # a thread for each request in progress
    # Docker 29 allows 1,024 open files, and each upload, long poll or WebSocket takes two.
    ulimits: {nofile: 16384}
