package offline

import (
	"io"

	"github.com/holdfast-db/holdfast/server/settings"
)

// Imported summarizes the data that a new member begins with.
type Imported struct {
	Member, Cluster           uint64
	Revision, CompactRevision int64
	Keys, Leases              int
	Users, Roles              int
	AuthEnabled               bool
	// Voters is the size of the new cluster. FormerVoters is the size of the cluster in the
	// snapshot or in the member's earlier data, whichever is larger.
	Voters, FormerVoters int
	// SourceVersion is the version of the etcd cluster, such as "3.5.0". It is empty if Holdfast wrote the file.
	SourceVersion string
	// Bytes is the size of the data, as the quota counts it.
	Bytes int64
	// NoSpaceAlarm and CorruptAlarm are true for alarms that the new cluster inherits.
	NoSpaceAlarm, CorruptAlarm bool
	// Adjustments has one line for each row of the file that could not be kept as it was. Show it to the operator.
	Adjustments string
	// Warning has one line for each sign that etcd has writes that the file lacks. Show it to the operator.
	Warning string
}

// ImportOptions are the flags of "holdfast import" and "holdfast restore" that aren't in the member's configuration.
type ImportOptions struct {
	// Unchecked accepts a file without a SHA-256, or with a wrong one.
	Unchecked bool
	// RaiseRevision raises the last revision by so much and compacts there. 0: no.
	RaiseRevision uint64
	// SkipRevisions makes Import raise the revision as Restore does. Set it if clients may have seen later revisions than
	// the file's, as with a backup.
	SkipRevisions bool
	// AllowFewerMembers accepts a new cluster that is smaller than the member's former cluster.
	AllowFewerMembers bool
	// AllowMissingWrites accepts a file that may lack writes that etcd has acknowledged.
	AllowMissingWrites bool
	// TempDir receives the temporary directory of RehearseImport. The default is the system's directory.
	TempDir string
	// Progress, if not nil, receives a line at the start of each phase.
	Progress io.Writer
	// Point, if not nil, supplies the data. The file name is then the name of the archive.
	Point *ArchivePoint
	// CommandLine, if set, is the command that a member names if the import was interrupted.
	CommandLine string
}

// command returns the command that Import performs.
func (o ImportOptions) command() string {
	if o.SkipRevisions {
		return snapshotRestoreCommand
	}
	return importCommand
}

// ArchivePoint is a state that was replayed from the archive of a continuous backup.
type ArchivePoint struct {
	// Write stores the state as an etcd database in a new file. It is called at most once.
	Write func(database string) error
	// Flags select the same point in the command that repeats an interrupted restore.
	Flags string
	// RevisionMax is the highest revision in the archive. A restored cluster continues above it.
	RevisionMax int64
	// OneMember, if not nil, is the error for a cluster of several members, which might not all restore the same point.
	OneMember error
}

// Import makes the data directory of a member of a new cluster from an
// etcd snapshot. Every member of the cluster must be made from the same file,
// with the same options, --initial-cluster and token: the cluster's id depends on
// all of them, and members of different clusters refuse each other.
// After an interrupted call, Start refuses the directory until the call is repeated.
func Import(cfg settings.Config, file string, o ImportOptions) (Imported, error) {
	r, err := install(o.command(), cfg, file, o)
	return r.Imported, err
}
