package options

import (
	"slices"
	"time"

	"github.com/holdfast-db/holdfast/server"
	"github.com/holdfast-db/holdfast/wal"
)

// ours are flags that etcd doesn't have.
func ours() []Option { return slices.Concat(ourNetworkFlags(), ourEngineFlags()) }

// ourNetworkFlags concern connections and membership.
func ourNetworkFlags() []Option {
	return []Option{
		{Name: "hardened", Help: "Apply stricter limits than etcd's: TLS 1.3 unless an older version or cipher suites are configured, " +
			"1000 streams per connection, 16 KiB of headers, a timeout of 10 s for a connection that sends nothing, " +
			"2 min between HTTP requests and 20 s for a client that reads nothing, 128 MiB per response, " +
			"10,000 watchers per connection, 1000 concurrent requests per user, and no reverse DNS lookups when verifying peer certificates.",
			bind: truth(func(c *server.Config) *bool { return &c.Hardened })},
		{Name: "bootstrap-expect",
			Help: "Number of members of --initial-cluster that found a new cluster, at least a majority; 0 means all. A majority behaves as etcd does, " +
				"for installers that start one member at a time. That many members on empty disks then serve an empty cluster while the others are down, " +
				"so set --initial-cluster-state=existing once the cluster runs.",
			bind: integer(func(c *server.Config) *int { return &c.BootstrapExpect })},
		{Name: "rejoin", Default: "auto",
			Help: "Behavior when this member's disk is empty, damaged or an older copy. " +
				"'auto' (the same as an empty value): a quorum of the other members readmits the member, " +
				"as a learner until it has caught up. 'never': the member exits with an error that explains the cause.",
			bind: oneOf(func(c *server.Config) *string { return &c.Rejoin }, "auto", "never")},
		{Name: "peer-relay",
			Help: "Reach a member through a common neighbor if neither can dial the other, and relay such connections for other members.",
			bind: truth(func(c *server.Config) *bool { return &c.PeerRelay })},
		{Name: "peer-admit",
			Help: "If clients need a login or a certificate, the peer port admits only known members. Also admit the members with these comma-separated keys; " +
				"each member logs its key at the start. 'anyone' keeps the port open.",
			bind: text(func(c *server.Config) *string { return &c.PeerAdmit })},
		{Name: "vouch-peer-url",
			Help: "Assert that this process, at this advertised peer URL, is the only one that runs as this member. Peers then count the process " +
				"although some voter is down and they can't dial it, or its URL is new. Use the flag only to regain a quorum, then run 'member update' and remove the flag: " +
				"if a copy of the data directory runs too, acknowledged writes can be lost.",
			bind: text(func(c *server.Config) *string { return &c.VouchPeerURL })},
		{Name: "leader-priority",
			Help: "Preference for this member as leader, from -1000000 to 1000000. The highest priority succeeds a leader first, and a leader hands over " +
				"to a member with a higher priority that has been healthy for at least 30 election timeouts. Any voter can still be elected.",
			bind: integer(func(c *server.Config) *int { return &c.LeaderPriority })},
		{Name: "force-failover-id",
			Help: "For fencing agents: act as --force-new-cluster, unless an earlier start in this data directory had the same value. " +
				"Give each failover a new value, and fence the other members first. Refused while the other members have a quorum.",
			bind: text(func(c *server.Config) *string { return &c.ForceFailoverID })},
		{Name: "rpc-server",
			Help: "gRPC server implementation for client requests: 'holdfast', the built-in server, or 'grpc-go', the server that etcd uses, which takes more CPU time.",
			bind: oneOf(func(c *server.Config) *string { return &c.RPCServer }, "holdfast", "grpc-go")},
	}
}

// ourEngineFlags concern storage, replication and the handling of requests.
func ourEngineFlags() []Option {
	return []Option{
		{Name: "wal-sync",
			Help: "WAL sync policy; no policy loses an acknowledged write in a power failure. 'group': group commit, " +
				"one sync for all pending entries. 'always': one sync per entry. 'interval=2ms': group commit, " +
				"but each sync first waits this long (at most 1s) for more writes. 'holdfast bench wal' compares the policies.",
			bind: syncPolicy(func(c *server.Config) *wal.Policy { return &c.Sync })},
		{Name: "batch-policy", Default: "gathered",
			Help: "Batching policy; no policy loses an acknowledged write. 'gathered': commands share an entry, which may wait for more: up to 4ms, or about one commit on a slow disk. " +
				"'at-once': commands share an entry without waiting. 'each': one entry per command. 'adaptive': commands wait until the previous entry is committed. " +
				"'16k': like adaptive, but only until 16 KiB are waiting. Also accepts a value of --wal-sync, one of each joined by '+', " +
				"or a policy that this program has registered. 'holdfast bench replication --batch-policy' compares policies.",
			bind: text(func(c *server.Config) *string { return &c.BatchPolicy })},
		{Name: "disable-admission",
			Help: "Propose each write of this member's clients as it arrives, instead of letting connections take turns. " +
				"A busy client can then delay all other clients. The limits on memory still apply.",
			bind: truth(func(c *server.Config) *bool { return &c.DisableAdmission })},
		{Name: "max-inflight-appends",
			Help: "Maximum number of unanswered append messages from the leader to one follower, at most 4096; 1 disables pipelining, and 0 means 256.",
			bind: natural(func(c *server.Config) *uint { return &c.MaxInflightAppends })},
		{Name: "snapshot-wal-bytes",
			Help: "Growth of the WAL, in bytes and at least 1048576, after which this member takes a snapshot. A higher value writes less to the disk, but takes more disk space and slows a restart; " +
				"it applies only while the disk has room. 0 means the size of the last snapshot, and at least 256 MiB unless the volume is small; in a cluster, large incompressible values lengthen that default. 'holdfast bench storage' compares values.",
			bind: integer64(func(c *server.Config) *int64 { return &c.SnapshotWALBytes })},
		{Name: "scrub-interval",
			Help: "Interval between scrub passes, in which this member reads its WAL and snapshots at 4 MiB/s and replaces damaged data; 0 disables scrubbing.",
			bind: span(func(c *server.Config) *time.Duration { return &c.ScrubInterval })},
		{Name: "learner-watch",
			Help: "Serve watches while this member is a learner. Events are correct and in order, but may arrive late. etcd's learners refuse watches.",
			bind: truth(func(c *server.Config) *bool { return &c.LearnerWatch })},
		{Name: "response-memory-bytes",
			Help: "Memory limit in bytes for all client responses that are not yet sent; at most a quarter of the process's memory limit applies. " +
				"Each connection has a share of the limit; requests wait while their connection's share is in use.",
			bind: natural64(func(c *server.Config) *uint64 { return &c.ResponseMemoryBytes })},
		{Name: "memory-limit-bytes",
			Help: "Memory limit of this process in bytes; writes that add data are refused before memory runs out. " +
				"0 means the limit of the container or the machine, and a negative number means no limit.",
			bind: integer64(func(c *server.Config) *int64 { return &c.MemoryLimitBytes })},
		{Name: "nospace-auto-disarm-percent",
			Help: "Disarm this member's NOSPACE alarm automatically once the data size is below this percentage (at most 95) of the quota; 0 means never, as in etcd.",
			bind: natural(func(c *server.Config) *uint { return &c.NoSpaceDisarmPercent })},
		{Name: "enable-v3alpha", Help: "Also serve the JSON gateway under /v3alpha/, where clients of etcd 3.2 and earlier expect it.",
			bind: truth(func(c *server.Config) *bool { return &c.EnableV3Alpha })},
	}
}
