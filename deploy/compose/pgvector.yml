# Adds PostgreSQL with pgvector to compose.yml, and keeps the search index there:
# docs/operations/containers.md#search-on-pgvector.

services:
  search:
    environment:
      PHOTO_SEARCH_URL: postgresql://photo_pipeline:${PGVECTOR_PASSWORD:?run deploy/compose/make-env >> .env}@pgvector:5432/photo_search
    depends_on:
      pgvector: {condition: service_started} # the role works while PostgreSQL is unavailable

  pgvector:
    image: docker.io/pgvector/pgvector:0.8.7-pg18-trixie
    user: postgres
    # Do not turn on WAL archiving: the archive would keep the vectors of erased photos.
    command: [postgres, -c, shared_buffers=2GB, -c, "maintenance_work_mem=${PGVECTOR_BUILD_MEMORY:-2GB}"]
    environment:
      POSTGRES_PASSWORD: ${PGVECTOR_PASSWORD:?run deploy/compose/make-env >> .env}
    volumes:
      - pgvector:/var/lib/postgresql # since PostgreSQL 18, the data is in a subfolder for each version
      - ./deploy/components/pgvector/set-up.sql:/docker-entrypoint-initdb.d/set-up.sql:ro
    tmpfs: ["/tmp:size=64m,mode=1777", "/var/run/postgresql:size=1m,mode=1777"]
    networks: [inside]
    healthcheck:
      # Over TCP, because the image first starts a temporary server on a Unix socket.
      test: [CMD, pg_isready, --quiet, --host=127.0.0.1]
      interval: 10s
      timeout: 5s
      start_period: 300s
      retries: 3
    stop_grace_period: 60s
    restart: unless-stopped
    read_only: true
    cap_drop: [ALL]
    security_opt: ["no-new-privileges:true"]
    logging:
      driver: json-file
      options: {max-size: 10m, max-file: "3"}
    cpus: ${PGVECTOR_CPUS:-1}
    mem_limit: ${PGVECTOR_MEMORY:-6g} # for a million photos
    # A parallel index build puts all of maintenance_work_mem into /dev/shm. Nothing is reserved.
    shm_size: ${PGVECTOR_MEMORY:-6g}
    pids_limit: 256 # a process for each connection

volumes:
  pgvector:
