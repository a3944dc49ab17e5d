# Reduces compose.yml to three containers: RabbitMQ, MongoDB, and `api` with all roles.
#
#   deploy/compose/option add small.yml
#
# The volumes stay the same, so you can switch at any `up`: docs/operations/containers.md#a-small-site.

services:
  api:
    command: [--role, all]
    # Replace the list, so that pipeline.env stays last.
    env_file: !override
      - deploy/compose/settings/common.env
      - deploy/compose/settings/api.env
      - deploy/compose/settings/notify.env
      - deploy/compose/settings/archive.env
      - deploy/compose/settings/monitor.env
      - {path: "${PIPELINE_ENV_FILE:-pipeline.env}", required: false}
      - deploy/compose/api${API_ADDRESS:+-for-others}.env
    environment:
      PHOTO_C2PA_CHAIN_FILE: ${PHOTO_C2PA_CHAIN_FILE:+/run/secrets/chain.pem}
      PHOTO_C2PA_KEY_FILE: ${PHOTO_C2PA_KEY_FILE:+/run/secrets/key.pem}
      PHOTO_C2PA_TRUST_FILE: ${PHOTO_C2PA_TRUST_FILE:+/run/secrets/trust.pem}
    secrets: [chain.pem, key.pem, trust.pem]
    volumes: ["archive:/var/lib/photo-pipeline/archive"]
    cpus: !reset null # with a single CPU, a photo in progress would slow down the API
    mem_limit: ${PIPELINE_MEMORY:-4g} # the limits of `detect` and `api`, and 1 GiB for `search`
    pids_limit: 1024

  # With no replicas, `up` removes the containers of these services, and `run` can still use the services.
  resize: &in-api
    deploy: {replicas: 0}
  watermark: *in-api
  detect: *in-api
  notify: *in-api
  archive: *in-api
  monitor: *in-api
  reconcile: *in-api
  search: *in-api
