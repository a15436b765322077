# A three-node kvorum cluster on one host. See docs/operate/containers.md.
#
# The cluster has neither TLS nor authentication, so its ports are published on loopback only.

name: kvorum

x-member: &member
  image: ${KVORUM_IMAGE:-kvorum:0.12.0}
  restart: unless-stopped
  # The cluster's KVORUM_ variables. An upgrade replaces this file, and leaves those as they are.
  env_file:
    - path: settings.env
      required: false
  read_only: true
  cap_drop: [ALL]
  security_opt: ["no-new-privileges:true"]
  # Restores and imports keep temporary files there.
  tmpfs: [/tmp]
  configs:
    - source: nodes
      target: /etc/kvorum/nodes.conf
  # Leaves time for a leadership transfer.
  stop_grace_period: 30s
  healthcheck:
    test: [CMD, kvorum, endpoint, health]
    interval: 10s
    timeout: 10s
    start_period: 30s

services:
  kvorum-0:
    <<: *member
    hostname: kvorum-0
    command: [serve, --id, "0", --conf, /etc/kvorum/nodes.conf]
    environment:
      KVORUM_ENDPOINTS: kvorum-0:7001
    ports: ["127.0.0.1:2379:2379"]
    volumes: ["data-0:/var/lib/kvorum"]

  kvorum-1:
    <<: *member
    hostname: kvorum-1
    command: [serve, --id, "1", --conf, /etc/kvorum/nodes.conf]
    environment:
      KVORUM_ENDPOINTS: kvorum-1:7001
    ports: ["127.0.0.1:22379:2379"]
    volumes: ["data-1:/var/lib/kvorum"]

  kvorum-2:
    <<: *member
    hostname: kvorum-2
    command: [serve, --id, "2", --conf, /etc/kvorum/nodes.conf]
    environment:
      KVORUM_ENDPOINTS: kvorum-2:7001
    ports: ["127.0.0.1:32379:2379"]
    volumes: ["data-2:/var/lib/kvorum"]

configs:
  nodes:
    file: nodes.conf

volumes:
  data-0:
  data-1:
  data-2:
