package kvcmd

import (
	"context"
	"fmt"

	"github.com/spf13/cobra"

	"github.com/holdfast-db/holdfast/ctl/internal/archive"
	"github.com/holdfast-db/holdfast/ctl/internal/archiveflag"
	"github.com/holdfast-db/holdfast/ctl/internal/keys/changeset"
	"github.com/holdfast-db/holdfast/ctl/internal/keys/fileformat"
	"github.com/holdfast-db/holdfast/mvcc"
)

// archiveFlags make a command read the past from a continuous backup.
type archiveFlags struct {
	dir, history        string
	*archiveflag.Reader // nil without --archive
}

func (f *archiveFlags) bind(cmd *cobra.Command) {
	cmd.Flags().StringVar(&f.dir, "archive", "", "read the past from the continuous backup in `DIR`, which reaches past compaction")
	archiveflag.BindHistory(cmd, &f.history)
}

// open opens the archive, if there is one.
func (f *archiveFlags) open(cmd *cobra.Command) (err error) {
	if cmd.Flags().Changed("archive") {
		f.Reader, err = archiveflag.Open(cmd, f.dir)
		return err
	}
	if cmd.Flags().Changed("history") {
		return usage("--history needs a continuous backup: add --archive DIR")
	}
	return nil
}

// read returns the keys of a selection at a target. If exact is set, read refuses a time whose revision is unknown.
func (f *archiveFlags) read(keys changeset.Selection, t archive.Target, exact bool) (entries []changeset.Entry, at archive.Point, err error) {
	t.History = f.history
	var restored *archive.Restored
	if exact {
		restored, err = f.RestoreExactly(t, "--to")
	} else {
		restored, err = f.Restore(t)
	}
	if err != nil {
		return nil, at, err
	}
	index := keys.Index()
	for _, scope := range keys.Ranges() {
		key, end := scope.Bounds()
		found, err := restored.View.KV.Range(&mvcc.RangeRequest{Key: []byte(key), End: []byte(end)})
		if err != nil {
			return nil, at, err
		}
		for _, kv := range found.KVs {
			if index.Has(string(kv.Key)) {
				entries = append(entries, entryOf(kv))
			}
		}
	}
	return entries, restored.Point, nil
}

// flagsFor returns the flags of a rollback to a point. Several histories can have the point's revision.
func (f *archiveFlags) flagsFor(point archive.Point) string {
	flags := fmt.Sprintf("--to %d", point.Revision)
	if f.history == "" && len(f.Histories) > 1 {
		flags += " --history " + point.History
	}
	return flags
}

func entryOf(kv mvcc.KeyValue) changeset.Entry {
	return changeset.Entry{Key: string(kv.Key), Value: string(kv.Value), Create: kv.CreateRevision, Mod: kv.ModRevision, Version: kv.Version, Lease: kv.Lease}
}

// liveHistory returns the ID of the archive's history that the cluster continues, or "". Unless the user has chosen a
// history, it refuses a cluster that has never been at the point from, whose keys may belong to another cluster, or to
// writes that a revert of the disks has undone.
func (f *archiveFlags) liveHistory(ctx context.Context, s changeset.Store, from archive.Point) (string, error) {
	live, err := s.Identity(ctx, from.Recorded.Index)
	if err != nil {
		return "", err
	}
	var history, doubt string
	for _, span := range f.Spans() {
		if span.From.Cluster == live.Cluster && (live.Lineage == 0 || span.From.Lineage == live.Lineage) {
			history = span.History.ID
		}
	}
	switch {
	case f.history != "":
		return history, nil
	case history == "":
		doubt = fmt.Sprintf("the archive has never followed this cluster (ID %x, lineage %x): check --archive and --endpoints", live.Cluster, live.Lineage)
	case history != from.History:
		doubt = fmt.Sprintf("the point is in history %s, but this cluster continues history %s: see holdfast archive list", from.History, history)
	case live.Stamp == 0 || from.Recorded.Stamp == 0:
		doubt = fmt.Sprintf("the cluster can't confirm that the archive's revision %d is its own: check that no disk was reverted since %v", from.Revision, from.Time)
	case live.Stamp != from.Recorded.Stamp:
		doubt = fmt.Sprintf("the archive's revision %d is not in this cluster's history, as after a revert of the members' disks: choose an earlier point", from.Revision)
	default:
		return history, nil
	}
	return "", fmt.Errorf("%s; to use the point anyway, add --history %s", doubt, from.History)
}

// author identifies the user and the time of a change.
type author struct {
	archive.Point
	user    string
	deleted bool
}

func (a *author) String() string {
	text := fmt.Sprintf("revision %d, %v", a.Revision, a.Time)
	if a.user != "" {
		text += ", by " + changeset.UserText(a.user)
	}
	return text
}

// addTo adds the author's fields to a JSON object.
func (a *author) addTo(o object) object {
	user, exact := fileformat.UserJSON(a.user)
	o["history"], o["revision"], o["time"], o["user"] = a.History, a.Revision, a.Time, user
	if exact != nil {
		o["user_base64"] = exact
	}
	return o
}

// authors maps a key to its last archived change.
type authors map[string]*author

// of returns the author of a key's state, which is nil for a deleted key. It returns nil if the archive lacks the change.
func (all authors) of(key string, state *changeset.Entry) *author {
	if a := all[key]; a != nil && (state == nil && a.deleted || state != nil && state.Mod == a.Revision) {
		return a
	}
	return nil
}

// newest returns the author of the newest state that the changes replace, or nil.
func (all authors) newest(changes []changeset.Change) (newest *author) {
	for _, c := range changes {
		if a := all.of(c.Key, c.Old); a != nil && (newest == nil || a.Revision > newest.Revision) {
			newest = a
		}
	}
	return newest
}

// authors returns the last changes in a selection after from, in the history of to and up to its revision (0: the end).
func (f *archiveFlags) authors(keys changeset.Selection, from, to archive.Point) (authors, error) {
	found := authors{}
	if to.History == "" {
		return found, nil
	}
	scope, index := keys.Hull(), keys.Index()
	filter := archive.Filter{History: to.History, Key: scope.Key, Prefix: scope.Prefix, ToRevision: to.Revision}
	if from.History == to.History {
		filter.FromRevision = from.Revision + 1
	}
	known := len(f.Damage())
	err := f.Changes(filter, func(c *archive.Change) error {
		for _, kv := range c.Keys {
			if key := string(kv.Key); index.Has(key) {
				found[key] = &author{c.Point, c.User, kv.Version == 0}
			}
		}
		return nil
	})
	if len(f.Damage()) > known {
		f.PrintWarnings(f.Damage()...)
	}
	return found, err
}

// liveAuthors returns the last changes in a selection between a point and the cluster's current state.
func (f *archiveFlags) liveAuthors(ctx context.Context, s changeset.Store, keys changeset.Selection, from archive.Point) (authors, error) {
	history, err := f.liveHistory(ctx, s, from)
	if err != nil {
		return nil, err
	}
	return f.authors(keys, from, archive.Point{History: history})
}
