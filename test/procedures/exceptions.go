package procedures

// exception is a case in which Holdfast may refuse service although etcd serves. The manual has the same table.
type exception struct {
	action   string // what the operator does
	prevents string // the loss that the refusal prevents
	wayOut   string
}

var (
	peerProtocol = &exception{
		action:   "You put an HTTP reverse proxy in front of each peer port.",
		prevents: "The peer protocol isn't HTTP, so the members can't reach each other.",
		wayOut:   "Remove the proxy from the peer port, or let it forward TCP.",
	}
	possibleCopy = &exception{
		action:   "While another member is down or moving too, a member restarts at an address where its peers can't dial it.",
		prevents: "A process that no peer can dial may be a copy of a running member, and complete a second quorum.",
		wayOut:   "Make sure that no copy runs. Restart the member with `--vouch-peer-url`, and after a move run `member update`.",
	}
	forgetfulMajority = &exception{
		action:   "After a full stop, a majority starts with empty disks. Or a majority of the disks returns to snapshots that a newer disk exposes as old.",
		prevents: "Members that have lost durable state could elect a leader that lacks acknowledged writes.",
		wayOut:   "Run `holdfast recover` on the [most advanced disk](../recovery.md#loss-of-quorum).",
	}
	missingFounder = &exception{
		action:   "Only a majority of a new cluster's members starts.",
		prevents: "Machines that boot without their volumes look the same, and would serve an empty store.",
		wayOut:   "Start the missing members, or restart the others with [`--bootstrap-expect` or a shorter `--initial-cluster`](recovery-rules.md#founding).",
	}
	mixedFiles = &exception{
		action:   "A single-member cluster starts on a copy that was made file by file during writes, or on old files that were copied over newer files.",
		prevents: "Files of different ages look like a disk that lost acknowledged writes. A start would hide that loss.",
		wayOut:   "Replace the whole directory with an atomic copy, or run `holdfast recover --accept-loss`.",
	}
	noDatabaseFile = &exception{
		action:   "You restore from a copy of `member/snap/db`.",
		prevents: "Holdfast has [no such file](etcd-data.md#scripts-that-test-for-data), because a copy of an imitation would be a false backup.",
		wayOut:   "Write a database file with `holdfast salvage`.",
	}
	twoClusters = &exception{
		action:   "You restore or force one member while the others still serve, or the others return with their old data.",
		prevents: "Two clusters would accept writes at the addresses of one, and one side's writes would be lost.",
		wayOut:   "Stop all members. Repeat the restore, or add a new `--force-failover-id` to the refused start. If a forced member has already served, run `holdfast recover` on it.",
	}
	leftoverForce = &exception{
		action:   "A member that was once forced has gained peers and lost them, and restarts with the flag still set.",
		prevents: "A forgotten `--force-new-cluster` would split the cluster at each restart, and drop the writes that the member missed.",
		wayOut:   "Start the member once without the flag, then with it. An agent passes a new `--force-failover-id`.",
	}
)
