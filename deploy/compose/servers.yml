# Publishes RabbitMQ and MongoDB for workers on other machines: docs/operations/growing.md#add-a-machine.
# The connections have no TLS, and Docker's ports bypass ufw, so SERVERS_ADDRESS must be on a private network.
# The passwords are repeated here without their public defaults.

services:
  rabbitmq:
    environment:
      RABBITMQ_DEFAULT_PASS: ${RABBITMQ_PASSWORD:?the default password is public}
    ports: ["${SERVERS_ADDRESS:?set it to the private IP address of this machine}:5672:5672"]
  mongo:
    environment:
      MONGO_INITDB_ROOT_PASSWORD: ${MONGO_ROOT_PASSWORD:?the default password is public}
    ports: ["${SERVERS_ADDRESS:?set it to the private IP address of this machine}:27017:27017"]
    networks: [inside, outside]
  mongo-set-up:
    environment:
      MONGO_PASSWORD: ${MONGO_PASSWORD:?the default password is public}
