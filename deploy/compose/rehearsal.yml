# The Compose project of `./photo-pipeline rehearse`: docs/operations/restore.md#rehearse-a-restore.
# It has its own volumes and MongoDB, and runs no role. It reads none of the site's files, so it has neither the URLs
# nor the keys of the site's bucket, CDN and webhooks. Standard input brings backup.env.

services:
  rehearsal:
    extends: {file: deploy/base/image.yml, service: image}
    pull_policy: never
    entrypoint: [python, -P, -m, photo_pipeline.cli.site_steps, rehearse]
    environment:
      PHOTO_MONGO_URL: mongodb://photo-pipeline:${MONGO_PASSWORD:-card-index}@mongo:27017/photo_pipeline?replicaSet=rs0
      TMPDIR: /var/tmp
    volumes:
      - photos:/var/lib/photo-pipeline/photos
      - temporary:/var/tmp
    tmpfs: ["/tmp:size=64m,mode=1777"]
    networks: [inside, outside]
    depends_on:
      mongo-set-up: {condition: service_completed_successfully}
    healthcheck: {disable: true}
    read_only: true
    cap_drop: [ALL]
    security_opt: ["no-new-privileges:true"]
    cpus: 1.0
    mem_limit: 2g
    pids_limit: 512

  mongo:
    extends: {file: compose.yml, service: mongo}
    restart: "no"

  mongo-set-up:
    extends: {file: compose.yml, service: mongo-set-up}

networks:
  inside: {internal: true}
  outside: {}

volumes:
  photos:
  temporary:
  mongo:
