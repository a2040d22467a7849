# Three nodes on one machine, for applications in the same compose file. In this folder:
#
#   mkdir -m 700 secret && head -c 24 /dev/urandom | base64 > secret/password && chmod 644 secret/password
#   docker compose build n1
#   docker compose up --wait
#   docker compose exec n1 /raftkv status
#
# The containers' user has to read the file, and the folder keeps other users of the machine out.
#
# Applications connect to n1, n2 and n3 with that password: at port 6001 as to one Redis server or a
# Sentinel, or at port 7001 as to a cluster. Names of containers are unknown outside of them, so
# cluster clients on the machine itself cannot follow redirects: connect to 127.0.0.1:6001 there.

x-node: &node
  image: raftkv:local
  pull_policy: never
  restart: unless-stopped
  stop_grace_period: 30s
  secrets: [password]

# n1 begins a cluster only if the other two answer that they have none. A node that has lost its
# volume gets its data from the others.
x-settings: &settings
  RAFTKV_BOOTSTRAP: "true"
  RAFTKV_JOIN: n1:9001,n2:9001,n3:9001
  RAFTKV_PASSWORD_FILE: /run/secrets/password
  RAFTKV_INSECURE: "true" # no TLS between the containers

services:
  n1:
    <<: *node
    build: {context: ../.., dockerfile: docs/deploying/Dockerfile}
    command: serve --id=n1 --data=/data --listen=0.0.0.0 --redis=n1:7001 --standalone-addr=n1:6001 --http=n1:8001 --peer=n1:9001
    environment: {<<: *settings, RAFTKV_ADDR: "n1:8001"}
    volumes: [n1:/data]
    ports: ["127.0.0.1:6001:6001", "127.0.0.1:8001:8001"] # Redis; HTTP and the page
  n2:
    <<: *node
    command: serve --id=n2 --data=/data --listen=0.0.0.0 --redis=n2:7001 --standalone-addr=n2:6001 --http=n2:8001 --peer=n2:9001
    environment: {<<: *settings, RAFTKV_ADDR: "n2:8001"}
    volumes: [n2:/data]
  n3:
    <<: *node
    command: serve --id=n3 --data=/data --listen=0.0.0.0 --redis=n3:7001 --standalone-addr=n3:6001 --http=n3:8001 --peer=n3:9001
    environment: {<<: *settings, RAFTKV_ADDR: "n3:8001"}
    volumes: [n3:/data]

secrets:
  password: {file: ./secret/password}

volumes: {n1: {}, n2: {}, n3: {}}
