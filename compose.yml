# The whole pipeline on one machine, with a service for each role:
#
#   deploy/compose/make-env >> .env    # before the first start only
#   docker compose build
#   docker compose up
#
#   http://localhost:8000/docs    the API
#   http://localhost:15672        RabbitMQ's management
#
# Both are published on 127.0.0.1. Docker before 28.3.3 may let the local network reach them all the
# same, so make-env then gives the API a key: docs/operations/containers.md#plain-compose.
#
# To let others call the API, first give it keys and then a bind address in .env. docs/reference/access.md shows how
# to make a key:
#
#   PHOTO_API_KEYS=website upload,read 5e88…; staff upload,read,review,operate 9f86…
#   API_ADDRESS=0.0.0.0
#
# With a bind address or PHOTO_PUBLIC_URL but without keys, the API refuses to start, unless
# PHOTO_OPEN_TO_EVERYBODY=yes is set there too.
#
# Put any other setting in pipeline.env. For that file and the options, see docs/operations/containers.md#plain-compose.
# For a site with keys, on this machine or in public, see docs/start/going-live.md.
#
# Scale a stage until the next `up` with: docker compose up --detach --scale resize=5
# To keep the number, or to add a machine, see docs/operations/growing.md.
# Stop with: docker compose down (with --volumes it also deletes all data)
#
# Passwords: the defaults below are public. No other machine can reach the servers, but programs and web
# pages on this one may reach RabbitMQ's management. make-env writes random passwords to .env, which git
# ignores.
#
# You can change MONGO_PASSWORD at any `up`. The servers read the others only while their volumes are
# new: to change them later, see docs/operations/containers.md#passwords.
# They become part of URLs, so use letters, digits and hyphens.

name: photo-pipeline

# Common to all containers. Limits are upper bounds; nothing is reserved.
x-container: &container
  restart: unless-stopped
  read_only: true
  cap_drop: [ALL]
  security_opt: ["no-new-privileges:true"]
  logging:
    driver: json-file
    options: {max-size: 10m, max-file: "3"}
  # At most one CPU each, so that no container starves the others on a small machine.
  cpus: 1.0

x-server: &server
  <<: *container
  attach: false # its log would bury that of the roles; `docker compose logs` still has it

x-role: &role
  <<: *container
  # PIPELINE_IMAGE overrides the image, such as with one from your registry.
  extends: {file: deploy/base/image.yml, service: image}
  user: "10001:10001"
  tmpfs: ["/tmp:size=64m,mode=1777"]
  # A later file overrides an earlier one. .env is not among them, because it has MongoDB's root password.
  env_file:
    - &common-settings deploy/compose/settings/common.env
    - &own-settings {path: "${PIPELINE_ENV_FILE:-pipeline.env}", required: false}
  # These override the files, because the rest of this file depends on them.
  environment: &environment
    PHOTO_AMQP_URL: amqp://photo-pipeline:${RABBITMQ_PASSWORD:-carrier-pigeon}@rabbitmq:5672/
    PHOTO_MONGO_URL: mongodb://photo-pipeline:${MONGO_PASSWORD:-card-index}@mongo:27017/photo_pipeline?replicaSet=rs0
    TMPDIR: /var/tmp
    PHOTO_HTTP_HOST: 0.0.0.0
    PHOTO_HTTP_PORT: "8000"
    PHOTO_HEALTH_HOST: 0.0.0.0
    PHOTO_HEALTH_PORT: "9000"
    PHOTO_SHUTDOWN_GRACE_S: "30"
    # A settings file has the paths of this machine, which only the stages mount.
    PHOTO_C2PA_CHAIN_FILE: ""
    PHOTO_C2PA_KEY_FILE: ""
    PHOTO_C2PA_TRUST_FILE: ""
  stop_grace_period: 40s # PHOTO_SHUTDOWN_GRACE_S, and 10 s to close connections
  volumes:
    - photos:/var/lib/photo-pipeline/photos
    - temporary:/var/tmp # for files on their way to and from S3, which could be too large for memory
  networks: [inside]
  depends_on:
    rabbitmq: {condition: service_healthy}
    mongo-set-up: {condition: service_completed_successfully}
    s3: {condition: service_healthy, required: false}
  # An idle process uses 80 MiB; in addition it holds a few documents.
  mem_limit: 256m
  # Threads count: the database driver may open five for each CPU.
  pids_limit: 512

# A stage decodes in a child process with at most 2 GiB (PHOTO_STAGE_MEMORY_BYTES); a photo that
# needs more fails. The container's limit is higher, to leave room for the parent process with the
# renditions. Otherwise the kernel would kill the child process first.
x-stage: &stage
  <<: *role
  environment:
    <<: *environment
    # Empty, unless .env names files on this machine: docs/operations/containers.md#content-credentials.
    PHOTO_C2PA_CHAIN_FILE: ${PHOTO_C2PA_CHAIN_FILE:+/run/secrets/chain.pem}
    PHOTO_C2PA_KEY_FILE: ${PHOTO_C2PA_KEY_FILE:+/run/secrets/key.pem}
    PHOTO_C2PA_TRUST_FILE: ${PHOTO_C2PA_TRUST_FILE:+/run/secrets/trust.pem}
  secrets: [chain.pem, key.pem, trust.pem]
  mem_limit: 2560m

services:
  api:
    <<: *role
    build:
      context: .
      dockerfile: Containerfile
      args:
        PHOTO_UNSAFE_MODEL: ${PHOTO_UNSAFE_MODEL:-} # `detect` cannot reach the hub
        PLATES: ${PLATES:-} # yes includes the model for licence plates
      tags: ["${PIPELINE_IMAGE:-localhost/photo-pipeline:latest}"] # a fixed name for images that build on this one
    command: [--role, api]
    env_file:
      - *common-settings
      - deploy/compose/settings/api.env
      - *own-settings
      # Decides whether the API may start without keys. It comes last, because it reads the other files' settings.
      - deploy/compose/api${API_ADDRESS:+-for-others}.env
    cpus: ${PHOTO_API_PROCESSES:-1}
    ports: ["${API_ADDRESS:-127.0.0.1}:${API_PORT:-8000}:8000"]
    networks: [inside, outside]
    mem_limit: ${API_MEMORY:-512m} # uploads are streamed: memory depends on how many run at the same time

  resize:
    <<: *stage
    command: [--role, "resize${OWN_STAGES:+,}${OWN_STAGES:-}"] # docs/reference/extending.md#in-containers
    deploy: {replicas: "${RESIZE_REPLICAS:-3}"}

  watermark:
    <<: *stage
    command: [--role, watermark]
    deploy: {replicas: "${WATERMARK_REPLICAS:-2}"}

  detect:
    <<: *stage
    command: [--role, detect]
    mem_limit: ${DETECT_MEMORY:-2560m} # add 1.5 times the size of PHOTO_UNSAFE_MODEL
    deploy: {replicas: "${DETECT_REPLICAS:-2}"}

  notify:
    <<: *role
    command: [--role, notify]
    env_file: [*common-settings, deploy/compose/settings/notify.env, *own-settings]
    networks: [inside, outside]

  archive:
    <<: *role
    command: [--role, archive]
    env_file: [*common-settings, deploy/compose/settings/archive.env, *own-settings]
    volumes:
      - photos:/var/lib/photo-pipeline/photos
      - temporary:/var/tmp
      - archive:/var/lib/photo-pipeline/archive

  monitor:
    <<: *role
    command: [--role, "monitor${OWN_SUBSCRIBERS:+,}${OWN_SUBSCRIBERS:-}"]
    env_file: [*common-settings, deploy/compose/settings/monitor.env, *own-settings]

  reconcile:
    <<: *role
    command: [--role, reconcile]

  search:
    <<: *role
    command: [--role, search]
    mem_limit: 1792m

  rabbitmq:
    <<: *server
    # The default suits existing volumes, and make-env chooses a newer series: docs/operations/containers.md#upgrade-rabbitmq.
    image: docker.io/library/rabbitmq:${RABBITMQ_VERSION:-4.3}-management
    user: rabbitmq
    hostname: rabbitmq # part of the node's name, and so of its data folder
    environment:
      RABBITMQ_DEFAULT_USER: photo-pipeline
      RABBITMQ_DEFAULT_PASS: ${RABBITMQ_PASSWORD:-carrier-pigeon}
      # docs/internals/reliability.md#retries-after-a-start-of-rabbitmq
      # The second argument limits the log since RabbitMQ 4.3: see deploy/compose/rabbitmq.conf.
      RABBITMQ_SERVER_ADDITIONAL_ERL_ARGS: >-
        -rabbit dead_letter_worker_publisher_confirm_timeout 5000
        -rabbit quorum_wal_max_size_bytes 67108864
    volumes:
      - rabbitmq:/var/lib/rabbitmq
      - ./deploy/compose/rabbitmq.conf:/etc/rabbitmq/conf.d/90-compose.conf:ro
    tmpfs: ["/tmp:size=64m,mode=1777", "/var/log/rabbitmq:size=64m,mode=1777"]
    ports: ["127.0.0.1:${MANAGEMENT_PORT:-15672}:15672"]
    networks: [inside, outside]
    healthcheck:
      # Only a connection: the servers open their ports when they are ready, and their own tools would take seconds on a
      # busy machine.
      test: [CMD, bash, -c, "exec 3<>/dev/tcp/rabbitmq/5672"]
      interval: 10s
      timeout: 5s
      start_period: 300s
      retries: 3
    stop_grace_period: 60s
    mem_limit: 1g # rabbitmq.conf blocks publishers well below
    pids_limit: 1024

  # A replica set of one, because change streams and transactions need one, as in production.
  # Members of a set authenticate with a key file; with a single member it can be new at each start.
  mongo:
    <<: *server
    image: docker.io/library/mongo:8.0
    user: mongodb
    entrypoint:
      - bash
      - -ec
      - |
        head -c 700 /dev/urandom | base64 | install -m 0400 /dev/stdin /tmp/key
        exec docker-entrypoint.sh "$$@"
      - mongo
    # Limit the cache: by default mongod plans with the memory of the machine.
    command: [mongod, --replSet, rs0, --keyFile, /tmp/key, --bind_ip_all, --wiredTigerCacheSizeGB, "0.5"]
    environment:
      GLIBC_TUNABLES: glibc.pthread.rseq=1 # docs/operations/containers.md#mongodb-and-the-kernel
      MONGO_INITDB_ROOT_USERNAME: root
      MONGO_INITDB_ROOT_PASSWORD: ${MONGO_ROOT_PASSWORD:-master-key}
    volumes: [mongo:/data/db]
    tmpfs: ["/tmp:size=64m,mode=1777", "/data/configdb:size=1m,mode=1777"]
    networks: [inside]
    healthcheck:
      # By name, because the image first starts a temporary server on 127.0.0.1.
      test: [CMD, bash, -c, "exec 3<>/dev/tcp/mongo/27017"]
      interval: 10s
      timeout: 5s
      start_period: 300s
      retries: 3
    stop_grace_period: 60s
    mem_limit: 1g
    pids_limit: 1024

  # Runs once at each `up`: initiates the set and creates the user of the roles, if necessary.
  mongo-set-up:
    <<: *container
    image: docker.io/library/mongo:8.0
    user: mongodb
    restart: "no"
    entrypoint: [mongosh, --quiet, --norc, --nodb, /set-up.js]
    environment:
      HOME: /tmp
      MONGO_ROOT_PASSWORD: ${MONGO_ROOT_PASSWORD:-master-key}
      MONGO_PASSWORD: ${MONGO_PASSWORD:-card-index}
    volumes: ["./deploy/compose/mongo-set-up.js:/set-up.js:ro"]
    tmpfs: ["/tmp:size=64m,mode=1777", "/data/db:size=1m,mode=1777", "/data/configdb:size=1m,mode=1777"]
    networks: [inside]
    depends_on: [mongo]
    healthcheck: {disable: true} # its exit status shows whether it worked
    mem_limit: 512m
    pids_limit: 256

  # Only with COMPOSE_PROFILES=s3. Creates its bucket and its user when it starts.
  s3:
    <<: *server
    profiles: [s3]
    image: docker.io/chrislusf/seaweedfs:4.47
    user: "1000:1000"
    # Use a fixed address, because the container's may change. No telemetry.
    command: [mini, -ip=127.0.0.1, -master.telemetry=false, -webdav=false, -admin.ui=false]
    environment:
      S3_BUCKET: photos
      AWS_ACCESS_KEY_ID: photo-pipeline
      AWS_SECRET_ACCESS_KEY: ${S3_PASSWORD:-film-canister}
    volumes: [s3:/data]
    tmpfs: ["/tmp:size=64m,mode=1777"]
    networks: [inside]
    healthcheck:
      test: [CMD, curl, --fail, --silent, --output, /dev/null, "http://127.0.0.1:8333/status"]
      interval: 10s
      timeout: 5s
      start_period: 300s
      retries: 3
    stop_grace_period: 60s
    mem_limit: 1g
    pids_limit: 512

# Compose has no optional secrets: where .env names no file, the stages get an empty one and do not read it.
secrets:
  chain.pem: {file: "${PHOTO_C2PA_CHAIN_FILE:-/dev/null}"}
  key.pem: {file: "${PHOTO_C2PA_KEY_FILE:-/dev/null}"}
  trust.pem: {file: "${PHOTO_C2PA_TRUST_FILE:-/dev/null}"}

networks:
  # No access to other networks, because stages decode untrusted files and the servers need none.
  inside: {internal: true}
  outside: {}

volumes:
  photos:
  temporary:
  archive:
  bucket-copy: # only for a site's backups: docs/operations/backup.md#photos-in-s3
  rabbitmq:
  mongo:
  s3:
