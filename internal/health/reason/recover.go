package reason

// StartOrRecover returns the next steps for a member that waits for a quorum of intact disks, or whose peers do. dirs
// holds the command-line arguments that locate the member's data.
func StartOrRecover(dirs string) string {
	return "start all members. If they all run and keep waiting, too few disks have their data: mount the right volumes if you have them. " +
		"Otherwise stop all members, and run holdfast recover --plan " + dirs + " on each. " +
		"On the member with the highest term, and then the highest entry, run holdfast recover --accept-loss " + dirs + " and start that member. " +
		"Then run holdfast recover --set-aside " + dirs + " on the others, and start them (see holdfast recover --help). " +
		"If no member has data, restore a backup; for an empty cluster, move every member's directories away instead"
}
