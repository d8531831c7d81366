package condition

import (
	"errors"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/holdfast-db/holdfast/internal/health/reason"
)

// table has one row for each condition, in order of precedence. Clients and scripts match the texts of the errors.
var table = [count]row{
	{
		// No driver runs yet, so package front responds to the probes without a Prober.
		condition: Starting,
		name:      "starting",
		meaning:   "The member reads or repairs its data, or waits for its cluster to admit it. Requests wait.",
		readiness: readiness{check: linearizableRead, when: atOnce},
		health:    health{stage: reported, code: reason.Starting},
		liveness:  alwaysLive,
	},
	{
		// The member stays live, because a restart would destroy the data in its memory.
		condition: DataDirRemoved,
		name:      "data directory removed",
		meaning:   "The member's files were removed or replaced while it ran. The member disconnects from its peers, and so has no leader.",
		err:       status.Error(codes.Unavailable, "etcdserver: this member's data directory was removed or replaced"),
		refuses:   "requests that need Raft",
		permanent: true,
		diverts:   AllRequests,
		readiness: readiness{check: linearizableRead, when: refusedRead},
		health:    health{stage: reported, code: reason.DataDirRemoved},
	},
	{
		condition: Diverged,
		name:      "outvoted",
		meaning:   "The member's state hash differs from the majority's. The member records that fact on its disk, and then stops.",
		// The text is none of etcd's, so clients repeat reads, logins and renewals.
		err: status.Error(codes.Unavailable,
			"etcdserver: this member's state differs from the majority's, and the request had no effect: use another member"),
		refuses:   "reads, writes and lease renewals",
		permanent: true,
		readiness: readiness{check: linearizableRead, when: refusedRead},
		liveness:  alwaysLive, // a restart would interrupt the write that records the divergence
		streams:   streams{note: "Backups fail, and the member begins draining."},
	},
	{
		// A serving member stays ready during an election: the check's read waits for the new leader.
		condition: NoLeader,
		name:      "no leader",
		meaning:   "The member knows no leader. Requests that need Raft wait for an election.",
		err:       rpctypes.ErrGRPCNoLeader,
		refuses:   "requests that require a leader, after three election timeouts",
		diverts:   KVRequests,
		readiness: readiness{linearizableRead, beforeServing, errNoLeader},
		health:    health{stage: beforeRead, text: "RAFT NO LEADER"},
		streams:   streams{note: "Streams that require a leader end at the same time, with the same error."},
	},
	{
		condition: ElectionOverdue,
		name:      "election overdue",
		meaning:   "The member has had no leader for more than two election timeouts.",
		readiness: readiness{linearizableRead, cancelsRead, errNoLeader},
	},
	{
		condition: NotServing,
		name:      "not serving",
		meaning: "The member has not caught up with a quorum since its start. A joining member also waits for its vote, " +
			"for at most ten election timeouts. Requests wait.",
		readiness: readiness{linearizableRead, atOnce, errors.New("the member doesn't serve clients yet")},
	},
	{
		condition: Learner,
		name:      "learner",
		meaning:   "The member was added as a learner, and has not been promoted.",
		err:       rpctypes.ErrGRPCNotSupportedForLearner,
		refuses:   "all but serializable ranges, status, health, snapshots, diagnosis and, if configured, watches",
		diverts:   KVRequests,
		readiness: readiness{nonLearner, atOnce, errors.New("not supported for learner")},
	},
	{
		condition: Joining,
		name:      "joining",
		meaning:   "The member is to be a voter, but its promotion is not complete. A learner that has passed /health keeps passing during its promotion.",
		readiness: readiness{nonLearner, atOnce, errNoVote},
		health:    health{stage: afterRead, text: "[" + string(reason.Joining) + "] " + noVoteText},
	},
	{
		condition: NoVote,
		name:      "no vote",
		meaning: "No committed entry lists the member, with its current disk, as a voter. " +
			"A new cluster commits that entry up to an election timeout after it starts serving.",
		readiness: readiness{nonLearner, ifItLasts, errNoVote},
	},
	{
		condition: CatchingUp,
		name:      "catching up",
		meaning:   "More than 1,000 committed entries are not applied yet. Linearizable reads wait for those entries.",
	},
	{
		condition: Stranded,
		name:      "stranded",
		meaning:   "The member can't catch up without its hung or full disk, and has needed the same WAL write for an election timeout.",
		err:       errStranded,
		refuses:   "requests that need Raft, except for the writes and lease renewals that the member can pass to the leader",
		readiness: readiness{check: linearizableRead, when: refusedRead},
		streams:   streams{watchErr: errStranded},
	},
	{
		condition: SlowDisk,
		name:      "slow disk",
		meaning:   "A WAL write has been in progress for an election timeout.",
	},
	{
		// A full member that can read stays ready, unless FullBesideQuorum holds: clients need the member for reads,
		// and for the deletions that make room.
		condition: DiskFull,
		name:      "disk full",
		meaning:   "The disk has no room for another WAL segment.",
		err:       rpctypes.ErrGRPCNoSpace,
		refuses:   "most writes, unless a quorum has space",
		readiness: readiness{linearizableRead, slowRead, errors.New("the member cannot persist entries from the leader")},
		health:    health{alarm, "NOSPACE", reason.AlarmNoSpace},
	},
	{
		condition: FullBesideQuorum,
		name:      "full beside a quorum",
		meaning:   "The member stores no entries because its disk is full, while the other members form a quorum that has space.",
		readiness: readiness{nonLearner, atOnce, errors.New("the member's disk is full, and the other members commit without it")},
	},
	{
		condition: NoSpaceForSnapshot,
		name:      "no room for a snapshot",
		meaning:   "The leader's snapshot didn't fit on the disk, and the member is still behind that snapshot.",
	},
	{
		// The conflict alarm has no row, because it describes another member's disk.
		condition: CorruptAlarm,
		name:      "CORRUPT alarm",
		meaning:   "The cluster has this alarm, because a member's data differs from its peers' data.",
		err:       rpctypes.ErrGRPCCorrupt,
		refuses:   "writes of keys, compactions, and grants and revocations of leases",
		diverts:   Writes,
		readiness: readiness{dataCorruption, atOnce, errors.New("alarm activated: CORRUPT")},
		health:    health{alarm, "CORRUPT", reason.AlarmCorrupt},
	},
	{
		condition: NoSpaceAlarm,
		name:      "NOSPACE alarm",
		meaning:   "The cluster has this alarm, because the data reached the quota.",
		err:       rpctypes.ErrGRPCNoSpace,
		refuses:   "writes that add data",
		diverts:   Writes,
		health:    health{alarm, "NOSPACE", reason.AlarmNoSpace},
	},
	{
		condition: MemoryFull,
		name:      "memory full",
		meaning:   "This member has no memory for more data, or no quorum has.",
		err: status.Error(codes.ResourceExhausted, "etcdserver: not enough memory for more data; "+
			"delete keys and compact, or raise the memory limit of the members that holdfast status shows as full"),
		refuses: "writes that add data",
		diverts: GrowingWrites,
	},
	{
		condition: Draining,
		name:      "draining",
		meaning:   "The member is about to stop. It completes accepted requests, but its client URLs refuse new connections, including those of probes.",
		// The text is not etcd's "server stopped", because KeepAliveOnce of client/v3 repeats a renewal only after an
		// error that it doesn't know.
		err:     status.Error(codes.Unavailable, "holdfast: the member is stopping: use another member"),
		refuses: "logins that wait for a retry",
		streams: streams{rpctypes.ErrGRPCStopped, "Streams of lease renewals, continuous backup and diagnosis end with the condition's error."},
	},
	{
		condition: Stopped,
		name:      "stopped",
		meaning:   "The member has finished draining, or has failed, and is closing its connections and files.",
		err:       rpctypes.ErrGRPCStopped,
		refuses:   "all remaining requests",
		diverts:   AllRequests, // the fast path's callbacks might never be called
		readiness: readiness{check: linearizableRead, when: refusedRead},
		liveness:  notLive,
		streams:   streams{note: "All remaining streams end."},
	},
}

const noVoteText = "the member doesn't vote yet"

// The errors that the table uses twice.
var (
	errNoLeader = errors.New("etcdserver: no leader")
	errNoVote   = errors.New(noVoteText)
	// Clients repeat reads and resume watches after Unavailable.
	errStranded = status.Error(codes.Unavailable,
		"etcdserver: this member's disk is stalled or full, and the request had no effect: use another member")
)
