# Runs only the stages, with the servers of the first machine: docs/operations/growing.md#add-a-machine.
# It follows small.yml and site.yml, in the .env that `./photo-pipeline add-machine` sends.

services:
  api:
    command: [--role, workers]
    ports: !reset []
    depends_on: !reset {}
    # The names must stay, because MongoDB's replica set calls its member "mongo".
    extra_hosts:
      - rabbitmq:${SERVERS_ADDRESS:?set it to the private IP address of the first machine}
      - mongo:${SERVERS_ADDRESS:?set it to the private IP address of the first machine}

  resize: !reset null
  watermark: !reset null
  detect: !reset null
  notify: !reset null
  archive: !reset null
  monitor: !reset null
  reconcile: !reset null
  search: !reset null
  backup: !reset null
  rabbitmq: !reset null
  mongo: !reset null
  mongo-set-up: !reset null
