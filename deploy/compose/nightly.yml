# Backs the site up every night, and then requests BACKUP_HEARTBEAT_URL: docs/start/going-live.md.
# Apart from its command, it is the service `backup` of site.yml.

services:
  nightly:
    extends: {file: compose.yml, service: archive}
    command: [backup, --daily, "03:17"]
    env_file: [site/settings.env, site/backup.env]
    environment:
      PHOTO_API_KEYS: ""
      PHOTO_API_KEYS_FILE: /run/site/keys
      PHOTO_PRESETS_FILE: /run/site/presets.toml
      PHOTO_OPEN_TO_EVERYBODY: "no"
      RESTIC_CACHE_DIR: /var/tmp/restic
    volumes:
      - {type: bind, source: ./site, target: /run/site, read_only: true}
      - bucket-copy:/var/lib/photo-pipeline/bucket-copy
    networks: [inside, outside]
    healthcheck: # `up --wait` of Compose 2.26 fails if a service has disabled its check
      test: [CMD, "true"]
      interval: 10s
    mem_limit: 2g
