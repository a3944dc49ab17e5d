# Adds your own presets to compose.yml: docs/operations/containers.md#plain-compose.
# It does not combine with site.yml, whose presets it would replace.

services:
  api: &presets
    environment:
      PHOTO_PRESETS_FILE: /run/presets/presets.toml
    volumes:
      # The whole folder: a mounted file would keep its old content when an editor replaces it.
      - type: bind
        source: ${PRESETS_DIR:-./presets}
        target: /run/presets
        read_only: true
  archive: *presets # for `recover`
