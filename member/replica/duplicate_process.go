package replica

import (
	"errors"
	"fmt"
)

// ErrCopied means that this is a duplicate process: another process is running as the same member. The
// cluster keeps the process that it is connected to. This process
// was started on a copy of the member's disk, or at a new address before the configuration was updated.
var ErrCopied = errors.New("replica: another process runs as this member")

// duplicateProcessError returns an error that wraps ErrCopied. It includes the refusing peer's description of the
// other process, and instructions for the operator.
func duplicateProcessError(cfg *Config, by peerStatus) error {
	return fmt.Errorf("%w: member %x reports: %s. This process is exiting; the cluster has accepted nothing from it. "+
		"To move the member here, first stop the other process and update the member's peer URLs (holdfast member update %x --peer-urls=…). "+
		"To inspect the data in %s, use holdfast salvage, or clone the cluster: start with --force-new-cluster, and a name and URLs that no member has",
		ErrCopied, uint64(by.id), by.other, uint64(cfg.Member), cfg.Dir)
}

// exitDuplicate shuts this process down because another process is running as the same member.
//
// If no peer has contacted this process, exitDuplicate first undoes this start's increment of the boot number (the
// count of starts stored on the disk). The next start on this disk then repeats a boot number that the other process
// has used. From that repetition, peers detect that this disk lacks the other process's later votes and acknowledged
// entries (raft/ext_rollback.go).
func (l *Log) exitDuplicate(ev copiedEvent, out *Output) {
	switch {
	case !ev.Unheard:
		out.Fatal = ev.Err
	case l.duplicate == nil:
		l.duplicate = ev.Err
		l.wal.UndoBoot()
	}
}

// StartTakenBack reports whether the WAL no longer counts this start. Call it only after the actors have stopped.
func (r *Replica) StartTakenBack() bool { return r.Log.wal.StartTakenBack() }
