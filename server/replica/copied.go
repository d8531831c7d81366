package replica

import (
	"errors"
	"fmt"
)

// ErrCopied: another process runs as this member. One counts, the one that answers at the
// member's address in the configuration. This one was started on a copy of its disk, or
// elsewhere before the cluster was told.
var ErrCopied = errors.New("replica: another process runs as this member")

// copied makes the error that an operator reads.
func copied(cfg *Config, by peerStance) error {
	return fmt.Errorf("%w: member %x reports: %s. This process is exiting; the cluster has accepted nothing from it. "+
		"To move the member here, first stop the other process and update the member's peer URLs (etcdctl member update %x --peer-urls=…). "+
		"To inspect the data in %s, use holdfast salvage, or clone the cluster: start with --force-new-cluster, and a name and URLs that no member has",
		ErrCopied, uint64(by.id), by.other, uint64(cfg.Member), cfg.Dir)
}

// endCopied ends the process, and takes its start back first: the member's next start on
// this disk then has the number that the other process has used, which tells the peers
// that this disk lacks what the other has promised since (raft/rollback.go).
func (l *Log) endCopied(ev copiedEvent, out *Output) {
	switch {
	case !ev.Unheard:
		out.Fatal = ev.Err
	case l.copied == nil:
		l.copied = ev.Err
		l.wal.TakeBackStart()
	}
}
