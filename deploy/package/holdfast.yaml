# Configuration of this machine's Holdfast member, read at startup. etcd's settings keep their names.
# "holdfast serve --help" lists all settings, and this command prints the effective values:
# "holdfast config show --origin --config-file /etc/holdfast/holdfast.yaml".
#
# As installed, this file configures a single-member cluster that serves only local clients.
# For a secure cluster of several machines, "holdfast init" generates a replacement for this file.

# The member's name, unique in the cluster.
name: default

# The data directory. A different path needs ReadWritePaths in the unit ("systemctl edit holdfast").
data-dir: /var/lib/holdfast

# The URLs on which the member listens for clients, and the URLs that it advertises to them.
listen-client-urls: http://localhost:2379
advertise-client-urls: http://localhost:2379

# The same for peers.
listen-peer-urls: http://localhost:2380
initial-advertise-peer-urls: http://localhost:2380

# For three members, set each machine's own name and URLs above (such as https://10.0.0.1:2379 and
# https://10.0.0.1:2380), and the same two lines below on all machines. They bootstrap the cluster at the first start.
# Keep them current afterwards, because a member that has lost its disk uses them to find its peers.
#initial-cluster: n1=https://10.0.0.1:2380,n2=https://10.0.0.2:2380,n3=https://10.0.0.3:2380
#initial-cluster-token: my-cluster

# "existing" makes this member join a running cluster, after "holdfast member add". Set it on all members once the
# cluster is running, so that members with empty disks never bootstrap a second cluster.
#initial-cluster-state: existing

# TLS certificates. Also change the URLs above to https. "holdfast cert" generates the files, and the user holdfast
# must be able to read them.
#client-transport-security:
#  cert-file: /etc/holdfast/server.crt
#  key-file: /etc/holdfast/server.key
#  trusted-ca-file: /etc/holdfast/ca.crt
#  client-cert-auth: true
#peer-transport-security:
#  cert-file: /etc/holdfast/peer.crt
#  key-file: /etc/holdfast/peer.key
#  trusted-ca-file: /etc/holdfast/ca.crt
#  client-cert-auth: true
#client-crl-file: /etc/holdfast/revoked.crl
#peer-crl-file: /etc/holdfast/revoked.crl

# Health probes and metrics without TLS, for a monitoring system.
#listen-metrics-urls: http://localhost:2381

# The maximum size in bytes of all versions of all keys, which are kept in memory. 0 means 2 GiB.
# A member needs 1.75 × quota + 256 MiB of memory, and 4 × quota + 1 GiB of disk space.
#quota-backend-bytes: 8589934592

# Compact history that is older than this. Without auto-compaction, clients must compact.
#auto-compaction-mode: periodic
#auto-compaction-retention: 1h

#log-level: info
