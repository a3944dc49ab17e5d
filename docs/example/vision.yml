# A container for the stage vision, with a way out of the network: docs/guides/own-check.md.
services:
  vision:
    extends: {file: compose.yml, service: reconcile}  # a role without secrets of its own
    command: [--role, vision]
    env_file: [site/settings.env]  # with VISION_URL and VISION_KEY
    environment:
      PHOTO_API_KEYS_FILE: ""  # a stage needs neither file
      PHOTO_PRESETS_FILE: ""
      PHOTO_CONCURRENCY: "4"
    networks: [inside, vision]
    mem_limit: 1g
networks:
  vision: {}
