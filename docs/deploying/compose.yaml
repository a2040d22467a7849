# Three nodes on one machine, to break and to watch, or for applications in the same file. In this folder:
#
#   mkdir -m 700 secret && head -c 24 /dev/urandom | base64 > secret/password && chmod 644 secret/password
#   docker compose up --build --wait
#
# "Containers" in ../deploying.md continues from here. The containers' user has to read the password
# file, and its folder keeps other users of the machine out.
#
# `docker compose logs` has only warnings, errors, starts, stops and elections. The volumes have the full logs:
#
#   docker run --rm -v deploying_n1:/n1:ro -v deploying_n2:/n2:ro -v deploying_n3:/n3:ro \
#       --entrypoint /logfilter raftkv:local --why /n1 /n2 /n3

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
  RAFTKV_ENABLE_FAULTS: "true" # the password's holder may break the cluster; remove this for real data

# Each node publishes its standalone port and its HTTP port with the page. Its hostname still
# resolves after `docker network disconnect` and `connect`, which drop the name of the service.
services:
  n1:
    <<: *node
    build: {context: ../.., dockerfile: docs/deploying/Dockerfile}
    hostname: n1
    command: serve --id=n1 --data=/data --listen=0.0.0.0 --redis=n1:7001 --standalone-addr=n1:6001 --http=n1:8001 --peer=n1:9001
    environment: {<<: *settings, RAFTKV_ADDR: "n1:8001"}
    volumes: [n1:/data]
    ports: ["127.0.0.1:6001:6001", "127.0.0.1:8001:8001"]
  n2:
    <<: *node
    hostname: n2
    command: serve --id=n2 --data=/data --listen=0.0.0.0 --redis=n2:7001 --standalone-addr=n2:6001 --http=n2:8001 --peer=n2:9001
    environment: {<<: *settings, RAFTKV_ADDR: "n2:8001"}
    volumes: [n2:/data]
    ports: ["127.0.0.1:6002:6001", "127.0.0.1:8002:8001"]
  n3:
    <<: *node
    hostname: n3
    command: serve --id=n3 --data=/data --listen=0.0.0.0 --redis=n3:7001 --standalone-addr=n3:6001 --http=n3:8001 --peer=n3:9001
    environment: {<<: *settings, RAFTKV_ADDR: "n3:8001"}
    volumes: [n3:/data]
    ports: ["127.0.0.1:6003:6001", "127.0.0.1:8003:8001"]

secrets:
  password: {file: ./secret/password}

volumes: {n1: {}, n2: {}, n3: {}}
