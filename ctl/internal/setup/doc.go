// Package setup implements the commands init, bootstrap and admit, which derive a secure cluster from one description.
//
// init keeps a folder on the operator's workstation:
//
//	cluster.yaml     the description, which the operator edits
//	ca/              the CA, its revocation list, and a copy of each issued certificate in issued/HOLDER
//	shared/          the operator's further files for every member
//	members/NAME/    the content of a member's /etc/holdfast; members/NAME.tar has the same files with their owners
//	admin/ apps/     contexts with their certificates
//	backup/          the same as members/NAME for the backup follower, with backup.tar
//	prometheus/      a configuration and its targets
//	hosts            each member's name and host, for loops in a shell
//	first-data/NAME  the permit with which bootstrap creates a founding member's data
//	applied.json     the members and files of the last complete run
//
// A run reads the folder, plans all files in memory, and only then writes. The plan depends only on the description,
// on ca/ and on the certificates that are still good, so an interrupted run can be repeated. applied.json is written
// last, so the repeated run also reports the same changes.
//
// # Why an empty disk founds no cluster
//
// The generated settings always say "existing", so a member without data can only rejoin. The founders get their data
// from bootstrap, which needs a permit. Three rules keep a permit from being used twice:
//
//  1. Permits are written only together with a new CA, which no running cluster trusts.
//  2. The documented step deletes each permit after its use, and no machine's files contain a permit.
//  3. A permit expires after a day, for copies in a playbook or in a machine's user data.
//
// A permit that is repeated despite these rules gives a member the data from before the first election. That data has no
// lineage. Peers that have met the member's earlier data therefore refuse the member as another lineage, and the member
// doesn't rejoin by itself: the operator stops it, runs "holdfast recover --set-aside", and starts it. Only copies of a
// majority's permits, used within the day on empty disks, would found the cluster again.
package setup
