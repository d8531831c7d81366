package explore

// menuItem is a scenario's short title. The scenario's own heading is often a long sentence, or cites a bug report.
type menuItem struct{ name, label string }

// otherGroup has the scenarios that menu lacks, under their headings.
const otherGroup = "Other scenarios"

// menu lists the scenarios that are no lessons, in the groups of sim/scenarios/README.md.
var menu = []struct {
	group string
	items []menuItem
}{
	{"Elections and replication", []menuItem{
		{"leader-with-request", "The leader fails with a forwarded request"},
		{"reconnect-with-request", "A connection loses a forwarded request"},
		{"stalled-follower", "A follower's state machine stalls"},
		{"priority-succession", "Priorities choose the next leader"},
		{"priority-return", "Leadership returns to a preferred member"},
		{"priority-sick-member", "The preferred leader is sick"},
	}},
	{"Partitions", []menuItem{
		{"cloudflare-2020", "One link fails (Cloudflare, 2020)"},
		{"one-way", "The leader can send, but not receive"},
		{"lost-member-returns", "A member returns with an old term"},
	}},
	{"Linearizable reads", []menuItem{
		{"stale-question", "A follower asks a deposed leader"},
		{"read-before-commit", "A new leader's first read"},
		{"late-read-index", "A read index arrives late"},
		{"slow-round-trip", "Reads over slow links"},
		{"distant-reads", "Reads among distant members"},
		{"pipelined-read-rounds", "A deposed leader's read rounds"},
		{"pipelined-read-index", "A write between two read rounds"},
		{"hung-follower-read", "A follower hangs during a read"},
		{"removed-while-reading", "A follower is removed during a read"},
	}},
	{"Power loss", []menuItem{
		{"power-loss", "All machines lose power during a sync"},
		{"acknowledged-before-sync", "A sole member loses power"},
		{"answered-then-dark", "Power fails just after an acknowledgement"},
		{"crash-while-compacting", "Power fails during a compaction"},
		{"crash-while-installing", "Power fails during a snapshot transfer"},
	}},
	{"Disk faults and corruption", []menuItem{
		{"full-leader", "The leader's disk fills up"},
		{"full-follower", "A follower's disk fills up"},
		{"small-volume", "A member has a small volume"},
		{"hung-leader", "The leader's disk hangs"},
		{"hung-disk-clients", "A member with a hung disk serves clients"},
		{"hung-disk-bound", "A hung disk exhausts a follower's memory"},
		{"slow-disks", "Every disk is slow"},
		{"rot-in-turn", "Three disks are corrupted in turn"},
		{"rotten-snapshot", "The leader's snapshot is corrupt"},
		{"wrong-state", "A member's memory is corrupted"},
		{"old-disk", "A disk is reverted to an old copy"},
		{"old-disk-of-old-voters", "A reverted disk lists replaced voters"},
		{"old-disk-request-ids", "A reverted disk repeats a boot number"},
		{"old-disk-heartbeat", "A reverted disk holds uncommitted entries"},
		{"old-leader", "The leader's disk is reverted"},
		{"wedge", "An election after a missed rejoin"},
	}},
	{"Membership changes", []menuItem{
		{"campaign-before-apply", "A candidate has not applied a change"},
		{"learner-too-early", "A learner is promoted too early"},
		{"removed-learner", "A removed learner's machine rejoins"},
		{"removed-goes-on", "A removed member keeps running"},
		{"removed-returns", "A removed member restarts"},
		{"two-moves", "Two members change their addresses"},
		{"moved-while-down", "Peers move while a member is down"},
		{"relay", "A follower connects through a relay"},
		{"survivor", "A sole survivor forms a new cluster"},
	}},
	{"Watches, leases and authentication", []menuItem{
		{"watch", "A watch resumes on another member"},
		{"slow-watchers", "Compactions overtake slow watchers"},
		{"lease", "A lease expires"},
		{"stalled-leader-leases", "A deposed leader must not expire leases"},
		{"users", "A write without permission is denied"},
		{"auth-restored", "Permissions survive a restart"},
	}},
}

// placeInMenu gives a scenario its group and label, and returns its position in the menu.
func placeInMenu(t *Tale) (position int) {
	for _, section := range menu {
		for _, item := range section.items {
			if item.name == t.Name {
				t.Group, t.Label = section.group, item.label
				return position
			}
			position++
		}
	}
	t.Group, t.Label = otherGroup, t.Title
	return position
}
