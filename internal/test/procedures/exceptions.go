package main

// exception is a case in which Holdfast may refuse service although etcd serves. The manual has the same table.
type exception struct {
	prevents string // the loss that the refusal prevents
	wayOut   string
}

var (
	peerProtocol = &exception{
		prevents: "None: the peer protocol isn't HTTP.",
		wayOut:   "Remove the proxy from the peer port, or let it forward TCP.",
	}
	possibleCopy = &exception{
		prevents: "A process that no peer can dial may be a copy of a running member, and complete a second quorum.",
		wayOut:   "Make sure that no copy runs. Restart the member with `--vouch-peer-url`, and after a move run `member update`.",
	}
	forgetfulMajority = &exception{
		prevents: "Members that have lost durable state could elect a leader that lacks acknowledged writes.",
		wayOut:   "Run `holdfast recover` on the [most advanced disk](../recovery.md#loss-of-quorum).",
	}
	mixedFiles = &exception{
		prevents: "Files of different ages look like a disk that lost acknowledged writes. A start would hide that loss.",
		wayOut:   "Replace the whole directory with an atomic copy, or run `holdfast recover --accept-loss`.",
	}
	dataOutsideFolder = &exception{
		prevents: "Holdfast's data is [outside the folder `member`](etcd-data.md#the-member-folder), so the member would start empty.",
		wayOut:   "Copy the whole data directory, or write a database file with `holdfast salvage`.",
	}
	twoClusters = &exception{
		prevents: "Two clusters would accept writes at the addresses of one, and one side's writes would be lost.",
		wayOut:   "Stop all members. Repeat the restore or the refused start. If a forced member has already served, run `holdfast recover` on it.",
	}
	leftoverForce = &exception{
		prevents: "A forgotten `--force-new-cluster` would split the cluster at each restart, and drop the writes that the member missed.",
		wayOut:   "Start the member once without the flag, then with it. An agent passes a new `--force-failover-id`.",
	}
)
