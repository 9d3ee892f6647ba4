# A cluster of two nodes in containers. It needs the program, and a file with a token and the secret of the cluster:
#   npm run binary
#   (umask 077; printf 'write %s\nnode %s\n' $(openssl rand -hex 16) $(openssl rand -hex 32) > deploy/tokens)
#   docker compose -f deploy/compose.yaml up --build
# The containers run as user 1000, who must own that file.
#
# The stores are in the host's /dev/shm, so they survive a restart or an upgrade of the containers. (Docker empties a tmpfs
# volume when its last container stops.) To free their memory, remove /dev/shm/plasmid-first and /dev/shm/plasmid-second.
# An application shares a node's store if it has the same user, /dev/shm mount and PLASMID_DIRECTORY.
# To spill, also mount one directory of the host at the same path in the node and in its applications.
x-environment: &environment
  PLASMID_CAPACITY: 1GiB
  PLASMID_CLUSTER: redis://directory/0
  PLASMID_INSECURE: "true" # the network of these containers is private
  PLASMID_LISTEN: 0.0.0.0:7420
  PLASMID_TOKEN_FILE: /etc/plasmid/tokens

x-node: &node
  image: plasmid
  build:
    context: ..
    dockerfile: deploy/Dockerfile
  depends_on:
    directory:
      condition: service_healthy
  restart: on-failure
  # Longer than --shutdown-timeout, so that a node has time to announce its restart.
  stop_grace_period: 15s
  volumes:
    - /dev/shm:/dev/shm
    - ./tokens:/etc/plasmid/tokens:ro

name: plasmid

services:
  directory:
    image: valkey/valkey:9.1
    # Nodes write their entries again, so nothing has to be saved.
    command: ["valkey-server", "--save", "", "--appendonly", "no"]
    restart: on-failure
    healthcheck:
      test: ["CMD", "valkey-cli", "ping"]
      interval: 2s
      timeout: 2s
      retries: 15

  first:
    environment:
      <<: *environment
      PLASMID_DIRECTORY: /dev/shm/plasmid-first
    command: ["features", "--advertise", "first:7420", "--node-name", "first"]
    <<: *node

  second:
    environment:
      <<: *environment
      PLASMID_DIRECTORY: /dev/shm/plasmid-second
    command: ["features", "--advertise", "second:7420", "--node-name", "second"]
    <<: *node
