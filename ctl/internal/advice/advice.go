// Package advice holds the next steps that status, health, doctor, check and backup print, so that
// all of them give the same advice for the same condition.
package advice

import (
	"cmp"
	"path/filepath"

	"github.com/holdfast-db/holdfast/internal/cli"
	"github.com/holdfast-db/holdfast/internal/health/reason"
)

// SetAside is the step that makes a member join a cluster that was restored or recovered without it.
const SetAside = "holdfast recover --set-aside DIR, where DIR is its --data-dir; then start the member as before"

// Vouch is the step for a member that has moved while the cluster has no quorum to update its peer URLs.
const Vouch = "make sure that no copy of the member runs, and restart the member with --vouch-peer-url=URL; " +
	"once the cluster serves, update its peer URLs and remove the flag"

// The two ways out for a member whose history is not that of its peers.
const (
	keepData       = "don't delete this member's data; once the member is stopped, holdfast check DIR shows its content, and holdfast salvage DIR FILE saves it"
	keepOwnHistory = "stop all members; run holdfast recover DIR on this member and start it; then run holdfast recover --set-aside DIR on the others and start them, after holdfast member add if this member doesn't list them"
	joinTheOthers  = "if the others have the right data: stop this member and run " + SetAside +
		"\nneither way deletes data: holdfast salvage exports the side that was set aside"
)

// MayHaveLastCopy is the step for a member that has served before, but is not part of the cluster that the others run.
const MayHaveLastCopy = "if the member has served before, and nobody has restored or recovered the cluster since: the others may have created a new cluster on empty disks, " +
	"and the member may have the last copy of the data. Keep its data, stop the clients, and see \"Diverged histories\" in docs/recovery.md"

const finishRestore = "if a restore has reached only some members: stop the rest, run holdfast restore with the same file on each, and start them"

// RestoreAll is the step after a backup from the memory of a cluster's only member.
func RestoreAll(file string) string {
	return "stop all members, run holdfast restore " + file + " on each with its settings, and start them; without the restore, a single member starts empty"
}

// RestoreUnlessNewer is RestoreAll for a member with peers, whose disks may have later writes.
func RestoreUnlessNewer(file, revision string) string {
	return "start the stopped members. If no quorum forms, stop the others and run holdfast check DIR on each: if a disk has " + revision +
		" or later, continue from the most advanced disk (holdfast recover --help). Only otherwise " + RestoreAll(file)
}

const renew = "renew the certificate (holdfast init DIR --renew, or without init, holdfast cert DIR --renew) or rotate the CA, and replace the files; no restart is needed"

var startOrRecover = reason.StartOrRecover("DIR")

// ByCode has the next step for each reason code. A line break separates alternatives.
var ByCode = map[reason.Code]string{
	reason.Starting:       "wait: no action is needed",
	reason.CatchingUp:     "wait: no action is needed",
	reason.Joining:        "wait: the member votes once it has caught up. Don't stop another member until then",
	reason.NoLeader:       "start more of the other members; if they are running, check that they can reach each other's peer URLs",
	reason.AwaitingLeader: "start the other members; if they are running, check that they can reach this member's peer URLs",
	reason.PeersUnreachable: "start the other members; if they are running, check that this member can reach their peer URLs" +
		"\nif no member is at its listed peer URL any more: move one back, or see holdfast recover --help",
	reason.AwaitingFounders: reason.StartFounders,
	reason.FoundersDiffer:   reason.AlignFounders,
	reason.PeersWaiting:     startOrRecover,
	reason.PeerTLS:          "fix the errors shown in parentheses: check the --peer-… certificates and CAs, and the scheme (http or https) of the peer URLs, on this member and its peers",
	reason.OtherCluster: "check --endpoints and this member's --data-dir. If the others' cluster was restored or recovered, stop this member and run " + SetAside + "\n" + finishRestore +
		"\n" + MayHaveLastCopy +
		"\nif a peer reports that it was first started alone: keep this member's data, and follow the advice for that peer",
	reason.Refused:     "fix what the member reports, and start more of the other members",
	reason.DiskStalled: "stop no other member, because this member doesn't count toward the quorum; check the disk: holdfast bench fsync measures its latency",
	reason.DiskFull: "free space on that disk; holdfast set-aside list DIR shows old data that the member keeps. If the member's own data fills the disk, " +
		"delete keys and run holdfast compaction --keep 0, or enlarge the volume",
	reason.MemoryFull: "delete keys and run holdfast compaction --keep 0, or raise the memory limit of the members that are full; writes resume automatically" +
		"\nif a member with enough memory is down: start it, so that a quorum has memory",
	reason.DataDirRemoved: "if a quorum of the others is healthy: restart the member, and it rejoins" +
		"\notherwise keep it running, and save its memory with holdfast backup DIR, with all members in --endpoints. Then " + RestoreUnlessNewer("FILE", "the backup's revision"),

	reason.ConnectionLimit: reason.ConnectionsAdvice,

	reason.Repairing:      startOrRecover,
	reason.Rejoining:      startOrRecover,
	reason.StateDiverged:  "test that machine's memory, or move the member to another machine: holdfast member replace",
	reason.NoRoomToRejoin: "free space on the member's disk, enlarge the volume, or delete keys and compact; if holdfast set-aside list DIR shows old data, review that data and run holdfast set-aside delete DIR; the member then continues automatically",
	reason.OtherLineage: keepData + "\n" + finishRestore +
		"\nif this member has the right data: restart the others on their original disks; the cluster serves once a majority is back" +
		"\nif those disks are lost: " + keepOwnHistory + "\n" + joinTheOthers,
	reason.HistoryConflict: keepData +
		"\nif this member has the right data: " + keepOwnHistory + "\n" + joinTheOthers,
	reason.Superseded: "to rejoin the others: stop the member, list all members in its --initial-cluster, remove --force-new-cluster if it is set, and run " + SetAside +
		"\nto keep its data as a separate cluster: stop the member and run holdfast recover DIR" +
		"\nif it never belonged to that cluster: correct that cluster's member list, and delete DIR/member/superseded.json",
	reason.SwappedDisk: "stop the members concerned and give each its own disk back; holdfast check DIR names the owner of a disk. Don't delete either disk",
	reason.SplitBrain: "if these are meant to be separate clusters, correct --endpoints. Otherwise stop the clients, run holdfast backup against each side, and choose the side to keep" +
		"\non each member of the other sides: stop it, list all members in --initial-cluster, remove --force-new-cluster if it is set, and run holdfast recover --set-aside DIR" +
		"\nthen start it with --initial-cluster-state=existing, after holdfast member add if the kept side doesn't list it",

	reason.AlarmNoSpace: "see what fills the quota (holdfast du), delete keys (holdfast del PREFIX --prefix), discard their old versions (holdfast compaction --keep 0), " +
		"or raise --quota-backend-bytes on all members; then allow writes again: holdfast alarm disarm",
	reason.AlarmCorrupt:  "holdfast status names the member whose data differs. Keep a copy of that data; once the member is replaced or removed: holdfast alarm disarm. If the alarm is the fence of a migration, run holdfast migrate finish or abort instead",
	reason.AlarmConflict: "keep that member's data: it may have acknowledged writes that the cluster lacks, and holdfast salvage exports them. Once you have chosen a side: holdfast alarm disarm",

	reason.PeerOtherLineage:    "run holdfast status with that peer among the --endpoints, and keep the peer's data until you know which side is right",
	reason.PeerHistoryConflict: "run holdfast status with that peer among the --endpoints, and keep the peer's data until you know which side is right",
	reason.ForceFlagIgnored:    "remove --force-new-cluster from the member's flags, variables and configuration file",
	reason.SetAsideData:        "on its machine, holdfast set-aside list DIR shows the data; holdfast set-aside delete DIR deletes it once you know that the cluster lacks nothing",
	reason.NoSecondCopy:        "the next snapshot restores the copy, after a write. If the warning stays or returns, enlarge the volume, or delete keys and compact",
	reason.BootstrappedAlone: "to keep this member's data: holdfast member add for each other member, which must start with an empty data directory" +
		"\nto join the others instead: stop the member and run " + SetAside + "\nif the member is meant to be alone: remove the others from --initial-cluster",

	reason.CertificateExpires: renew,
	reason.CertificateExpired: "restart no member yet; " + renew,
	reason.CertificateUnusable: "restart no member yet; install correct files, or the previous files again. A new CA must be trusted everywhere before its certificates are installed" +
		"\nif you changed the CA or name on purpose, and clients and peers accept the change: a restart ends the warning",
	reason.TLSReloadFailed: "don't restart the member yet; correct the file, which the member then loads automatically",
}

// For returns the next step for a reason code.
func For(code reason.Code) string {
	return cmp.Or(ByCode[code], "the member's log has details")
}

// DirArgs returns the shell words that name a directory within a member's --data-dir and --wal-dir; wal may be empty.
func DirArgs(data, wal, name string) string {
	words := cli.Quoted(filepath.Join(data, name))
	if wal != "" {
		words += " --wal-dir " + cli.Quoted(wal)
	}
	return words
}

// ReadSetAside returns the commands that inspect and save the named set-aside data, which is in the directory data. check is empty if the data has no WAL.
func ReadSetAside(data, wal, name string, hasWAL func(dir string) bool) (check, salvage string) {
	if wal != "" && !hasWAL(filepath.Join(wal, name)) {
		wal = ""
	}
	dirs := DirArgs(data, wal, name)
	if wal == "" && !hasWAL(filepath.Join(data, name)) && !hasWAL(filepath.Join(data, "wal", name)) {
		return "", "holdfast salvage " + dirs + " FILE --without-log"
	}
	return "holdfast check " + dirs, "holdfast salvage " + dirs + " FILE"
}
