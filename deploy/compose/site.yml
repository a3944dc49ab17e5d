# Runs the site that `./photo-pipeline install` has written: docs/start/going-live.md.
#
# Without small.yml, each role gets its own containers. Group 10001 must be able to read the folder `site`.

x-settings: &settings site/settings.env

services:
  api: &site
    env_file: [*settings]
    # These override site/settings.env, whose paths are those of this machine.
    environment: &paths
      PHOTO_API_KEYS: "" # make-env sets it on older Docker, and both key settings together are an error
      PHOTO_API_KEYS_FILE: /run/site/keys
      PHOTO_PRESETS_FILE: /run/site/presets.toml
      PHOTO_OPEN_TO_EVERYBODY: "no"
    volumes:
      # The whole folder: a mounted file would keep its old content when an editor replaces it.
      - &site-folder {type: bind, source: ./site, target: /run/site, read_only: true}
  resize: *site
  watermark: *site
  detect: *site
  notify: *site
  archive: *site
  monitor: *site
  reconcile: *site
  search: *site

  # Only on request: for the commands `backup`, `recover`, `verify` and `restic`. nightly.yml repeats this service.
  backup:
    <<: *site
    extends: {file: compose.yml, service: archive} # `recover` also reads the archive, if there is one
    profiles: [tools]
    restart: "no"
    command: [backup]
    env_file: [*settings, site/backup.env]
    environment:
      <<: *paths
      RESTIC_CACHE_DIR: /var/tmp/restic
    volumes:
      - *site-folder
      - bucket-copy:/var/lib/photo-pipeline/bucket-copy # restic reads a bucket's photos from here
    networks: [inside, outside]
    healthcheck: {disable: true}
    mem_limit: 2g
