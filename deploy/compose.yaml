# A three-member test cluster on one machine. It tolerates the failure of one member, but not of the machine.
#
#   docker compose --file deploy/compose.yaml up --build --wait
#   holdfast status --endpoints 127.0.0.1:2379,127.0.0.1:22379,127.0.0.1:32379
#
# Clients on the host reach each member at its own port on 127.0.0.1.
x-member: &member
  image: holdfast
  restart: on-failure
  mem_limit: 4g # at least 1.75 × quota + 256 MiB; --quota-backend-bytes is 2 GiB
  healthcheck: # checks readiness, so that --wait returns once the cluster serves
    test: [CMD, /usr/bin/holdfast, health, --endpoints, "http://127.0.0.1:2381"]
    interval: 5s
    timeout: 6s
    start_period: 60s
  read_only: true
  cap_drop: [ALL]
  security_opt: ["no-new-privileges:true"]

x-cluster: &cluster
  ETCD_INITIAL_CLUSTER: n1=http://n1:2380,n2=http://n2:2380,n3=http://n3:2380
  ETCD_INITIAL_CLUSTER_TOKEN: compose
  # Older history is discarded for good. Without a retention, old values fill the quota, and writes stop.
  ETCD_AUTO_COMPACTION_RETENTION: 24h

services:
  n1:
    <<: *member
    build: {context: .., dockerfile: deploy/Dockerfile}
    ports: ["127.0.0.1:2379:2379"]
    volumes: ["n1:/var/lib/holdfast"]
    environment:
      <<: *cluster
      ETCD_NAME: n1
      ETCD_INITIAL_ADVERTISE_PEER_URLS: http://n1:2380
      ETCD_ADVERTISE_CLIENT_URLS: http://127.0.0.1:2379
  n2:
    <<: *member
    ports: ["127.0.0.1:22379:2379"]
    volumes: ["n2:/var/lib/holdfast"]
    environment:
      <<: *cluster
      ETCD_NAME: n2
      ETCD_INITIAL_ADVERTISE_PEER_URLS: http://n2:2380
      ETCD_ADVERTISE_CLIENT_URLS: http://127.0.0.1:22379
  n3:
    <<: *member
    ports: ["127.0.0.1:32379:2379"]
    volumes: ["n3:/var/lib/holdfast"]
    environment:
      <<: *cluster
      ETCD_NAME: n3
      ETCD_INITIAL_ADVERTISE_PEER_URLS: http://n3:2380
      ETCD_ADVERTISE_CLIENT_URLS: http://127.0.0.1:32379

volumes: {n1: {}, n2: {}, n3: {}}
