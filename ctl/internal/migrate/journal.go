package migrate

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/holdfast-db/holdfast/internal/cli"
	"github.com/holdfast-db/holdfast/internal/disk"
	"github.com/holdfast-db/holdfast/internal/disk/durable"
)

// phase is the progress of a migration; see the package comment. A directory without a journal has the phase "".
type phase string

const (
	fencing   phase = "fencing"
	prepared  phase = "prepared"
	confirmed phase = "confirmed"
	finishing phase = "finishing"
	finished  phase = "finished"
	aborting  phase = "aborting"
	aborted   phase = "aborted"
)

// The servers, as messages name them.
const (
	etcd     = "etcd"
	holdfast = "Holdfast"
)

// attempt is the content of a journal. A prepare after an abort begins another attempt.
type attempt struct {
	Phase      phase    `json:"phase"`
	From       string   `json:"from"` // etcd or holdfast
	OldCluster identity `json:"old_cluster"`
	NewCluster identity `json:"new_cluster,omitzero"` // set from the phase finishing on
	Fence      uint64   `json:"fence_member_id,string"`
	// FencedLeases are the old cluster's leases when this attempt raised a fence without its own ID.
	FencedLeases []string `json:"fenced_leases,omitempty"`

	// The next fields describe the snapshot. They are set in the phases from prepared to finished.
	SnapshotSHA256 string `json:"snapshot_sha256,omitempty"`
	// Old is the old cluster's state, as Witness served it.
	Old     *facts `json:"old,omitempty"`
	Witness uint64 `json:"witness_member_id,string,omitempty"`
	// New is the state that the new cluster must have. It differs from Old by the import's adjustments.
	New *facts `json:"new,omitempty"`

	ConfirmedAt time.Time `json:"confirmed_at,omitzero"`
	// ConfirmedUpTo is the position of the latest confirmation.
	ConfirmedUpTo position `json:"confirmed_up_to,omitzero"`
	// ConfirmedTerm is the old cluster's Raft term at the attempt's first confirmation. A restart raises the term.
	ConfirmedTerm uint64 `json:"confirmed_term,omitempty"`
}

// journal is a migration's directory, which is locked against other steps.
type journal struct {
	attempt
	dir  string
	lock io.Closer
}

func openJournal(dir string, create bool) (*journal, error) {
	j := &journal{dir: dir}
	lock := filepath.Join(dir, "migration.lock")
	absent := fmt.Errorf("%s holds no migration: pass the directory of holdfast migrate prepare, on the machine where that step ran", dir)
	if create {
		if err := durable.MkdirAll(dir, 0o700); err != nil {
			return nil, cli.ExitWith(cli.ExitDisk, err)
		}
	} else if isMissing(j.file()) && isMissing(lock) {
		return nil, absent
	}
	var err error
	j.lock, err = disk.OS{}.Lock(lock)
	if errors.Is(err, disk.ErrLocked) {
		return nil, fmt.Errorf("another step of holdfast migrate is using %s: wait until that step has ended, or interrupt it", dir)
	}
	if err != nil {
		return nil, cli.ExitWith(cli.ExitDisk, err)
	}
	for _, leftover := range []string{j.trialFile(), j.trialFile() + ".part", j.snapshotFile() + ".part"} {
		_ = os.Remove(leftover) // exists only if a step was killed; a failure must not prevent an abort
	}
	if err = j.read(); err == nil && j.in("") && !create {
		err = absent
	}
	if err != nil {
		j.close()
		return nil, err
	}
	return j, nil
}

func isMissing(name string) bool {
	_, err := os.Lstat(name)
	return errors.Is(err, fs.ErrNotExist)
}

func (j *journal) close() { _ = j.lock.Close() } // the lock file has no content

func (j *journal) file() string         { return filepath.Join(j.dir, "migration.json") }
func (j *journal) snapshotFile() string { return filepath.Join(j.dir, "snapshot.db") }
func (j *journal) trialFile() string    { return filepath.Join(j.dir, "migration-trial.db") }

func (j *journal) read() error {
	content, err := os.ReadFile(j.file())
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err != nil {
		return cli.ExitWith(cli.ExitDisk, err)
	}
	if json.Unmarshal(content, &j.attempt) != nil || !j.valid() {
		return cli.ExitWith(cli.ExitData, fmt.Errorf("%s is damaged or from another release: see \"If a step fails\" in docs/from-etcd.md", j.file()))
	}
	return nil
}

func (a *attempt) valid() bool {
	if a.in(prepared, confirmed, finishing, finished) {
		return a.Old != nil && a.New != nil
	}
	return a.in(fencing, aborting, aborted)
}

func (a *attempt) in(phases ...phase) bool { return slices.Contains(phases, a.Phase) }

// to returns the server of the new cluster.
func (a *attempt) to() string {
	if a.From == etcd {
		return holdfast
	}
	return etcd
}

// enter stores the journal durably, with a new phase.
func (j *journal) enter(next phase) error {
	j.Phase = next
	content, err := json.Marshal(j.attempt)
	if err != nil {
		return err
	}
	part := j.file() + ".part"
	file, err := durable.CreatePart(part, 0o600)
	if err != nil {
		return cli.ExitWith(cli.ExitDisk, err)
	}
	_, err = file.Write(content)
	if err = errors.Join(err, durable.Sync(file), file.Close()); err == nil {
		err = durable.Rename(part, j.file())
	}
	return cli.ExitWith(cli.ExitDisk, err)
}

// dropSnapshot enters a phase without a snapshot, and removes the file, so that nobody imports outdated data.
func (j *journal) dropSnapshot(next phase) error {
	j.SnapshotSHA256 = ""
	j.Old = nil
	j.New = nil
	j.ConfirmedAt = time.Time{}
	if err := j.enter(next); err != nil {
		return err
	}
	if err := os.Remove(j.snapshotFile()); !errors.Is(err, fs.ErrNotExist) && err != nil {
		return cli.ExitWith(cli.ExitDisk, err)
	}
	return cli.ExitWith(cli.ExitDisk, durable.SyncName(j.snapshotFile()))
}

// wrongPhase refuses a step that can't follow the journal's phase.
func (s *step) wrongPhase() error {
	j := s.journal
	switch j.Phase {
	case fencing:
		return fmt.Errorf("prepare has not completed, and %s may be fenced: repeat `%s`, or run `%s`", j.From, s.command("prepare"), s.command("abort"))
	case prepared:
		return fmt.Errorf("the snapshot is not confirmed, so %s may have changed since: run `%s` against %[1]s, which you must start again if it has stopped", j.From, s.command("confirm"))
	case finishing:
		return fmt.Errorf("finish was interrupted, so %s may already accept writes: repeat `%s`", j.to(), s.command("finish"))
	case finished:
		return fmt.Errorf("this migration has finished, so %s may have writes that the old cluster lacks: to go back with those writes, begin a migration from %[1]s in another directory", j.to())
	case aborting:
		return fmt.Errorf("abort was interrupted, so %s may already accept writes: repeat `%s`", j.From, s.command("abort"))
	default:
		return fmt.Errorf("this migration was aborted, so its snapshot and all data directories made from it are outdated: start %s if it has stopped, and begin again with `%s`", j.From, s.command("prepare"))
	}
}
