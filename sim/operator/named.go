package operator

// named are sequences that once lost data, split a cluster or left it without service.
var named = []struct{ name, text string }{
	// All machines boot without their volumes, which are then remounted one by one.
	{"twin", "fresh: unmount all; write; remount 1; refuses 1; remount 2; complete 1,2; remount 3; complete all"},
	{"twin-unattended", "fresh: unmount all; write"},
	// The leader's disk is reverted within its term. Member 2 stays up and has every write.
	{"old-leader", "fresh: stop 3 +0s; copy 1; put; unplug 1 +0s; revert 1 +0s; start 1,3; complete all"},
	// The same while member 2 is down, so the history forks. Member 2 returns to a longer log,
	// to a snapshot, and to a log with the same terms as its own.
	{"old-leader-long", "fresh: stop 3 +0s; copy 1; stop 1,2; revert 1; start 1,3; put; put; start 2; refuses 2; serves 1,3"},
	{"old-leader-compacted", "fresh: stop 3 +0s; copy 1; stop 1,2; revert 1; start 1,3; write; start 2; refuses 2; serves 1,3"},
	{"old-leader-same-term", "fresh: stop all; copy 1; start 1,2; stop 1,2; revert 1; start 1,3; put; put; start 2; refuses 2; serves 1,3"},
	// Member 5 is down while member 2 rejoins. Later member 2 has the longest log of a majority.
	{"wedge", "fresh members=5: stop 5; wipe 2; stop 3; kill 1,4 +0s; start 3,5; complete 2,3,5"},
	// Member 2 never met member 3's first disk, but the first entry names that disk.
	{"late-founder", "late: stop 2; start 3; kill 1,3; wipe 3; start 2,3; refuses 2,3; start 1; complete all"},
	// The copies are as old as a copy can be, and both disks were replaced since.
	{"reverted-to-first-entries", "late: start 3; wipe 2; wipe 1; revert 1,2; refuses 1,2"},
	{"first-disks-replaced", "late members=5 seed=1 tiny: unmount 1; unmount 2; wipe 3; revert 1,2,3,5"},
	// Two machines boot without their volumes while the third is down.
	{"empty-majority", "fresh: stop all; unmount 2,3; start 2,3; refuses 2,3; start 1; refuses all; remount 2; complete all"},
	// The first member of a grown cluster lists only itself. Its peers dial it, or are down.
	{"founder-emptied", "grown: wipe 1; complete all"},
	{"founder-emptied-alone", "grown: stop 2,3; wipe 1; start 2,3; refuses 1; complete 2,3; set-aside 1; complete all"},
	{"founder-emptied-without-quorum", "grown: stop 3; wipe 1; refuses 1; stop 2; restart 1; refuses 1; start 2,3; complete all"},
	// The first member returns to a copy from before the growth.
	{"founder-reverted", "alone: add 2; add 3; revert 1; complete all"},
	{"founder-reverted-undialable-peers", "alone no-relay: add 2; add 3; stop 1; block 1>2,1>3; revert 1; start 1; complete 2,3"},
	{"founder-reverted-without-quorum", "alone: add 2; add 3; stop 3; revert 1; refuses 1; stop 2; restart 1; refuses 1; start 2,3; complete all"},
	// An installer starts one member at a time. Later, the flag doesn't let empty disks ignore a reachable peer.
	{"ordered-start", "empty: start 1,2; refuses 1,2; expect-majority 1,2; serves 1,2; start 3; complete all; wipe 3; complete all"},
	{"ordered-start-wiped", "empty: expect-majority all; start all; serves all; wipe 2,3; refuses all"},
	{"founder-typo", "empty: mistype-list 3 +0s; start all; refuses all; follow-advice; serves all"},
	{"set-aside-interrupted", "fresh: set-aside-killed 3; complete all"},
	{"force-flag-left", "fresh: stop all; force 1; restart 1; add 2; add 3; stop all; start 1; start all; restart 1; serves all"},
	{"force-refused", "fresh: force 1; complete all"},
	{"force-refused-again", "fresh: force-unattended 1; stop 2; start 1; start 2; complete all"},
	{"forced-member-diverges", "fresh: stop all; force 1; stop 1; start 2,3; put; start 1; refuses 1; complete 2,3"},
	// Each disk is replaced as soon as the previous member is ready.
	{"rolling", "fresh: wipe 1 +0s; ready 1 +0s; wipe 2 +0s; ready 2 +0s; wipe 3 +0s; ready 3 +0s; wipe 1 +0s; ready 1 +0s; wipe 2; complete all"},
	{"snapshots", "fresh: restore all; stop all; damage-snapshots 1,2; start all; serves all"},
	{"uncommitted", "fresh: kill 2,3 +0s; put +1s; kill 1; start 2,3; stop 3; damage-entry 1; start 1; complete 1,2"},
	// A removed member of another history reports a commit index that the real cluster never reaches.
	{"removed-stranger", "late: unmount all; remove 2"},
	// Two removed members return on copies from before their removal, and are a majority of those copies' voters.
	{"removed-and-reverted", "grown tiny: remove 3; remove 2; revert 2,3; refuses 2,3; complete 1"},
	// A removed member returns on an old copy, and a member on a replaced disk with a longer log asks for its vote.
	{"removed-and-replaced", "fresh: unmount 2; remove 3; revert 3"},
	{"removed-voter", "fresh no-relay: unmount 2; remove 3; stop 2; revert 3; stop 3; remount 2; block 1-2; start 2,3; refuses 2,3"},
	// Two members return on disks that the cluster has replaced. The third member only refuses them, or only dials them.
	{"replaced-and-refused", "fresh no-relay: wipe 2; wipe 3; stop 2,3; revert 2,3; block 1>2,1>3; start 2,3; refuses 2,3"},
	{"replaced-and-dialed", "fresh no-relay: wipe 2; wipe 3; stop 2,3; revert 2,3; block 2>1,3>1; start 2,3; refuses 2,3"},
	// An empty member hears of one history's commits, then joins a shorter history, which needs its vote.
	{"reported-before-joining", "late members=5 seed=1: put; put; put; put; stop 1,2,3; start 5; stop 4; wipe 1,2,3,4; start all; stop 1,4; serves 2,3,5"},
	{"reported-after-first-entry", "late seed=2301969: fuse 3; swap 1,3; wipe 1,2 +202ms; force 3; isolate 1"},
	// Member 3's disk is named by two first entries. It hears of the earlier cluster's commits before it commits the later entry.
	{"reported-before-lineage", "late seed=173310163: add 4; unmount 1,2 +4ms; fuse all +244ms; fuse 1,3,4; copy 1"},
	{"forced-before-first-entry", "grown members=5 seed=173312895: set-aside all +156ms; write +2ms; start 4 +129ms; force 1"},
	{"reporter-wiped", "late members=5: lead 2; stop 1,2,3; start 5; stop 4; wipe 1,2,3,4; start 1,2,3,4; serves all"},
	// Member 5 has heard of commits, which the stopped members 1 and 2 still hold after the reporter is wiped.
	{"reporter-wiped-data-left", "late members=5: stop 1,2,3; start 5; stop 4; wipe 3,4; start 3,4; refuses 3,4,5; restart 5; refuses 3,4,5; start 1,2; complete all"},
	// Member 2 is wiped after it has met member 1, and before the first election.
	{"wiped-before-first-leader", "late: stop all; wipe all; start 1,2 +300ms; wipe 2; refuses 1,2; start 3; serves all"},
	// A removed member connects to empty disks, which then bootstrap a cluster with the same terms and indexes.
	{"outvoted-by-other-history", "late seed=900350: add 4 +0s; swap 3,4; remove 4; stop all; start 4; start 3; start 1; unmount 1,3"},
	// The disk of a forced member starts under another name, whose settings have the flag too.
	{"forced-under-other-name", "fresh seed=2304495: set-aside 1,2; force 3; force 1; swap 1,3"},
	// Power fails while a sole voter records that another cluster lists it.
	{"superseded-at-power-cut", "grown members=5 seed=2266: fuse 1,3,5; fuse 3; recover 1"},
	// The other cluster changes its leader while its response to a sole voter is in flight.
	{"superseded-at-transfer", "grown members=5 seed=2307869: restart 3; stop 2; start all; kill 4; unplug 2; remove 5; put; stop 5; isolate 2,4,5; unmount 1; put; start 4; remove 5"},
	// The other cluster stops a sole voter before its members have caught up, after "recover".
	{"superseded-by-recovery", "grown seed=1861: force 1 +398ms; stop 3 +76ms; copy 1 +0s; add 3 +0s; fuse 3 +91ms; put +1.333s; write +8ms; stop 1,2,3 +504ms; wipe 1,3 +0s; put +3ms; isolate 1 +1ms; recover 2 +668ms; put +217ms; heal +342ms; fuse 2 +0s"},
	// The sole voter still serves when the recovered cluster's second member arrives.
	{"superseded-during-catch-up", "grown seed=408822860: stop 3; recover 2; start 3 +725ms; stop all; start 1; wipe 3; start 3; wipe 3; isolate 2; start 2; wipe 1 +12ms; add 1 +962ms; wipe 1 +2ms; isolate 2"},
	// A documented limit: a cluster of two voters doesn't stop a sole voter at the former address of one of them.
	{"sole-voter-beside-two", "grown: wipe all; add 2; stop 1,2; swap 1,3; start 1; start 2,3; serves all"},
	// Only one member is restored or forced, and the other disks are emptied.
	{"restored-alone", "fresh: stop all; restore 2; wipe 1,3; start all; refuses all; restore 1,3; serves all"},
	{"forced-alone", "fresh: stop all; force 2; stop 2; wipe 1,3; start 1,3 +100ms; start 2; serves 2; refuses 1,3"},
	// A member with data starts just after empty disks have elected their first leader.
	{"founding-overtaken", "late: unmount all; force 1; wipe 2"},
	// The only member that knows the later commits waits for the repair of its WAL.
	{"witness-damaged", "fresh: stop 3 +0s; copy 1; put; stop 1,2; damage-entry 2; start 2; revert 1; start 1,3; refuses 1,3"},
	// A forced disk runs at the address of another member.
	{"forced-and-swapped", "grown members=5: isolate 1,4,5; force 1; swap 1,3"},
	// A sole voter runs at the address of a voter that has never served.
	{"forced-at-late-address", "late members=5: add 6; swap 5,6; kill 1,2,6; force 5"},
	// Nobody can dial the leader; nobody can dial a follower that restarts, and then the third member stops.
	{"leader-inbound-blocked", "fresh: block 2>1,3>1 +0s; connected +0s; complete all"},
	{"follower-inbound-blocked", "fresh: block 1>3,2>3 +0s; restart 3 +0s; connected +0s; stop 2 +0s; complete 1,3"},
	// Two members return at new addresses. With the third member down, a moved member needs the operator's word.
	{"moved-two", "fresh: stop all; move 2,3; start all; complete all"},
	{"moved-before-listed", "fresh: stop 3; add 4; remove 2; move 4; start 3; serves 1,3,4"},
	{"swapped-before-listed", "late: add 4; remove 2; swap 2,4"},
	{"moved-alone", "fresh: stop all; move 3; start 1,3; refuses 1,3; vouch 3; complete 1,3"},
	// Only a member with an outdated log reaches a majority. Without relays, Raft elects nobody.
	{"constrained-election", "fresh members=5: block 1-2,2-3,2-4,2-5 +6s; put +1s; kill 1 +0s; block 3-4,3-5,4-5 +0s; connected +0s; complete 2,3,4,5"},
	{"constrained-no-relay", "fresh members=5 no-relay: block 1-2,2-3,2-4,2-5 +6s; put +1s; kill 1 +0s; block 3-4,3-5,4-5 +20s; refuses 2,3,4,5 +0s"},
	// A copy of the leader reaches only member 3, and the leader only member 2.
	{"copy-beside-partition", "fresh no-relay: clone 1 +0s; block 1-3,2-3,4-2 +20s; put +1s; refuses 3,4 +0s; complete 1,2 +0s"},
	// A copy relays for member 4, and exits just before the check.
	{"relay-exits", "fresh members=5 seed=3831: clone 2; unplug 2; block 1>2,1-4,1>5,2-4,2>6,3>2,4-6,5>2,5>4,6>1,6>5 +252ms; clone 2; start all; clone 2 +6ms; block 1-2,1>4,1-5,2>3,2>5,3-4,3>6,4>2,5>3,5>4,6>2 +934ms; connected"},
	// An outdated copy starts while the member is down. The member must not have to rejoin.
	{"stale-copy", "fresh: block 4-1,4-2 +0s; clone 3; put; stop 3; block +20s; refuses 4; stop 2; start 3; complete 1,3"},
	// A copy starts at the updated URL beside a partition, while the original runs. Restarts prove nothing.
	{"update-then-copy", "fresh: update 3,4; clone 3 +0s; block 1-2,1-4,3-2,3-4 +20s; restart 2,4 +20s; refuses 2,4 +0s; complete 1,3 +0s"},
	{"update-restart-copy", "fresh: update 3,4; restart 3; clone 3 +0s; block 1-2,1-4,3-2,3-4 +20s; refuses 2,4 +0s; complete 1,3 +0s"},
	// A clean stop after the update passes the proof to the new URL. After a crash, the operator has to vouch.
	{"update-stop-copy", "fresh: update 3,4; stop 3; clone 3 +0s; start 3 +0s; block 1-2,1-4,3-2,3-4 +20s; refuses 1,3 +0s; complete 2,4 +0s; stop 3 +0s"},
	{"update-kill-copy", "fresh: stop 2; update 3,4; kill 3; clone 3; refuses 1,4; vouch 4; complete 1,4; start 2"},
	// An update without a quorum passes the proof on too. Of two members at new URLs, one needs the operator's word.
	{"update-uncommitted", "fresh: kill 2,3 +0s; update 1,4; stop 1; start 1,2; refuses 1,2; vouch 1; complete 1,2"},
	{"update-two-stopped", "fresh members=5: stop 4,5; update 4,6; update 5,7; clone 4,6 +0s; clone 5,7 +30s; refuses 6,7; vouch 6; complete 6,7"},
	{"update-stale-copy", "fresh: stop 3; revert 3; update 3,4; clone 3; complete 1,2,4"},
	// The old machine of a moved member boots while another member is down, or doesn't count.
	{"old-machine-returns", "fresh: stop 3; clone 3; serves 4; stop 2; start 3; restart 3; stop 3; complete 1,4"},
	{"old-machine-one-way", "fresh: block 1>4,2>4 +0s; stop 3; clone 3; serves 4; stop 2; start 3; restart 3; stop 3; complete 1,4"},
	// A damaged member can't dial any peer.
	{"repair-one-way", "fresh: block 3>1,3>2 +10s; damage-entry 3 +0s; complete all +0s"},
	// A cluster lists the address of an unrelated sole voter.
	{"stranger", "fresh: stop 3; misdirect 3; serves 4; restart 4; serves 4"},
	// All disks are put back from copies of different ages. Member 1 leads, and has the newest or the middle copy.
	{"all-reverted", "fresh: copy 2; copy 3; copy 1; stop all; revert all; start 1; start 2; start 3; refuses all; stop all; recover 1; set-aside 2,3; start all; serves all"},
	// With this timing, the newest disk meets both other disks before they elect a leader.
	{"all-reverted-together", "fresh seed=3: copy 2; copy 1; copy 3; stop all; revert all; start all; refuses all; restart all; refuses all; stop all; recover 3; set-aside 1,2; start all; serves all"},
	{"all-reverted-five", "fresh members=5: copy 2,3; copy 4; copy 1,5; stop all; revert all; start 1,5; start all; refuses all; stop all; recover 1; set-aside 2,3,4,5; start all; serves all"},
	// Each copy is of a stopped member, so the other disks remember its next start.
	{"all-reverted-cold", "fresh: stop 1; copy 1; start 1; stop 2; copy 2; start 2; stop 3; copy 3; start 3; stop all; revert all; start 3; start all; refuses all; stop all; recover 3; set-aside 1,2; start all; serves all"},
	{"conflict-cannot-dial", "fresh: unmount 1; revert all; swap 2,3"},
	// Member 3 has seen a later start of member 1, whose disk is the most advanced.
	{"best-disk-disowned", "fresh: stop 3 +0s; copy 2; stop all; copy 1; start 1,3 +60ms; kill all; revert 1,2; start 1,2; start 3; refuses all; stop all; recover 1; set-aside 2,3; start all; serves all"},
	// The most advanced disk starts twice from one copy, and is rejected. The remaining quorum lacks its commits.
	{"best-disk-rejected", "fresh members=5 seed=2307818: copy 4; unplug 3,5; revert all; revert 4; start all; refuses all; stop all; recover 4; set-aside 1,2,3,5; start all; serves all"},
	{"best-disk-rejected-alone", "fresh members=5 seed=2301082: unmount all; stop 1,2,4,5; revert all; start all +15ms; remount 3"},
	// Two disks are reverted while the third member runs.
	{"majority-reverted", "fresh: stop 2,3 +0s; revert 2,3; start 2,3; refuses all; restart 1; refuses all; stop all; recover 1; set-aside 2,3; start all; serves all"},
	// The old disks don't list member 4, which runs with every write.
	{"reverted-beside-new-member", "fresh: stop 2; copy 2; start 2; stop 3; copy 3; start 3; copy 1; add 4; stop 1,2,3 +0s; revert 1,2,3 +0s; start 1,2,3 +30s; refuses all; restart 1,2,3 +30s; refuses all"},
	// The snapshots of an earlier cluster return beside the WAL, and their names match that WAL's entries.
	{"snapshots-of-other-lineage", "fresh seed=1093 tiny: wipe all; revert-snapshots 3; serves all"},
	// A copy is written over the directory, which then has a segment and a spare with the same number.
	{"segment-beside-its-spare", "fresh seed=258 tiny: stop 2; start 2; overwrite all; wipe 1"},
	// No member has a usable snapshot at first, so member 1 builds a snapshot from its peers' entries.
	{"snapshot-rebuilt", "fresh seed=31000126 tiny wal-dir: restart 2; wipe 1 +790ms; wipe 3; revert-wal all; copy 3 +313ms; revert-wal 3; revert-snapshots all"},
	// Member 3 has heard of later commits from the partly reverted member 2, and elects no leader that lacks them.
	{"witness-partly-reverted", "fresh seed=31000257: revert-wal 2; unplug 1; revert-superblock 2; wipe 1; revert 3; overwrite 1; start 1; revert 1,2; refuses all; stop all; recover 3; set-aside 1,2; start all; serves all"},
	// While the rejoined member 2 has no configuration, it accepts both the old and the current disk of member 1.
	{"two-disks-accepted", "fresh members=5 seed=956961538: revert 1; swap 1,5; revert 1,2; serves 1,2,3,4"},
	// A majority refuses the replaced disk of member 3, and member 5 refuses as a member of another cluster.
	{"replaced-beside-other-cluster", "fresh members=5 seed=172731690: revert 3; restore 5 +3ms; revert 3 +20s; serves 1,2,3,4"},
	// Only member 3 hears of later commits, from member 2's newer disk on machine 4. It must not follow the leader of the older disks.
	{"witness-of-deposed-leader", "fresh seed=432191228: remove 1; add 4; swap 2,4; revert all; refuses 3; stop 4; refuses 3; restart 3; serves 1,2,3"},
	// The same, but member 2 hears of those commits from member 1, which waits to rejoin.
	{"witness-of-waiting-member", "fresh seed=432191584 wal-dir: stop 3; revert-wal all; restart all; revert-superblock 1; revert 2; revert-wal 1; start 3; refuses 2; restart 2; serves all"},
	// One peer refuses the replaced disk of member 3, and another peer refuses as a member of another cluster.
	{"replaced-beside-mixed-refusals", "fresh: revert 3; add 4; add 5; remove 2; restore 2; force 2; revert 3; serves 3"},
	// A copy from the middle of a rejoin must not ask for the same disk ID again.
	{"rejoin-repeated", "fresh seed=540002075: overwrite 1 +798ms; copy 1; restart 2 +3ms; revert 1 +556ms; restart all; revert 1; restart 2,3"},
	// A copy of a new disk that has no entry yet, and so lists no peer. The leader must still notice the revert.
	{"empty-log-reverted", "fresh seed=432193914: revert 3 +1150ms; copy 3; revert 3; complete all"},
	// A repair fetches a snapshot with the same name as the last copy of a fork's writes.
	{"repair-over-fork", "fresh seed=540003915 tiny: stop 3; stop 2; stop 1; start 1,2,3; revert all; stop 3; wipe 2; wipe 1; revert 1; revert 2 +960ms; revert-wal 1,3; restart 1 +90ms"},
	// An old superblock records its rejection of a peer that has since rejoined, and now leads.
	{"old-superblock-rejects-leader", "fresh seed=530010839 wal-dir: restart all +26ms; write; revert-superblock 1,2; copy 3; start 1; start 2; wipe 3; start 3; revert-wal 2,3; overwrite 3"},
	// Files of an earlier cluster return beside the segments of a later cluster, whose terms and indexes match.
	{"copy-over-other-lineage", "fresh seed=432190639 wal-dir: revert 2; wipe all +1ms; write; overwrite 2; serves 1,3"},
	{"superblock-of-other-lineage", "fresh seed=432191274 tiny wal-dir: wipe all; revert-snapshots 3; revert-superblock 3; serves 1,2"},
	// The WAL of an earlier cluster returns. A snapshot's name matches an entry before the snapshot that this WAL names.
	{"wal-of-other-lineage", "fresh seed=432192733 tiny: wipe 1,2,3 +2ms; write +23ms; revert-wal 1; serves 2,3"},
	// The snapshots of an earlier cluster return, and end before the entry with this cluster's lineage ID.
	{"snapshots-before-lineage", "fresh seed=530001346 tiny: stop 2; overwrite 1; wipe all; start all; revert-snapshots all"},
	// Earlier WALs return on all members. A repair must not fetch a snapshot of the later cluster from a peer.
	{"repair-from-other-lineage", "fresh seed=500002059 tiny: restart 2; copy 3; wipe all; revert-wal all; refuses all"},
	// A repair fetches a snapshot with the same name as the last copy of another lineage's writes.
	{"repair-over-other-lineage", "fresh seed=500004450 tiny: wipe all; overwrite 3 +309ms; put; revert 2; revert-wal 1; serves all"},
	// The operator continues from member 1 while the other members have WALs without snapshots.
	{"recovered-beside-bare-wals", "fresh seed=432192963 tiny: revert 2,3; copy all; revert-snapshots all +1.524s; revert-wal 2; revert-wal 2,3; refuses all; stop all; recover 1; set-aside 2,3; start all; serves all"},
	// A recovered cluster has one disk, and must not stop a sole voter.
	{"sole-voter-beside-recovered-disk", "grown: stop all; recover 2; stop 2; wipe 1; start 1; start 2; serves 1"},
	// The damage includes the stamp of a term that a fork has repeated.
	{"repair-without-stamp", "fresh seed=630963362 wal-dir: restart 2 +295ms; stop 1; revert-wal 2; overwrite all; copy 3; start 1; revert 3"},
	// Reverted disks repeat a term. The first leader's entry was never committed, but no member can know that.
	{"repeated-term-uncommitted", "fresh seed=126703055 tiny wal-dir: revert-wal 1 +13ms; copy 2 +1ms; stop 2 +0s; revert-wal 1,2,3; revert-snapshots 3 +500ms; revert-wal 1"},
	// A copy is written over the segments of a fork's other side; a repair meets only the other side's snapshot.
	{"copy-over-fork", "fresh seed=13: stop all; copy all; start all; write; put; stop all; unmount 2; revert all; start all; stop 2; copy 2; remount 2; overwrite 2"},
	{"repair-from-fork", "fresh seed=26 tiny: stop all; copy 1; start 1,2; write; write; stop 1,2; revert 1; start 1,3; write; revert-snapshots 2; start 2"},
	// Three of five disks are reverted, so the last intact voter completes no quorum either.
	{"reverted-and-absent", "fresh members=5: stop all; revert 2,3,4; start 1; start 2,3,4; refuses 1,2,3,4; start 5; refuses all; stop all; recover 1; set-aside 2,3,4,5; start all; serves all"},
}
