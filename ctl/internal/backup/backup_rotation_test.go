package backup

import (
	"crypto/sha256"
	"encoding/binary"
	"fmt"
	"io"
	"maps"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"

	"go.etcd.io/bbolt"

	"github.com/holdfast-db/holdfast/internal/cli/conn"
	"github.com/holdfast-db/holdfast/member/auth"
	"github.com/holdfast-db/holdfast/member/feed"
	"github.com/holdfast-db/holdfast/member/state"
	"github.com/holdfast-db/holdfast/mvcc"
	"github.com/holdfast-db/holdfast/server/offline/interchange"
)

// event is a put of a key, a compaction at the current revision, or a raise of the revision.
type event struct {
	id      int // unique; the value of a put
	key     string
	compact bool
	raise   int64
}

// timeline has all events that led to a cluster's data, also those before a restore. It is immutable.
type timeline []event

func (l timeline) with(e event) timeline { return append(slices.Clip(l), e) }

func (l timeline) continues(older timeline) bool {
	return len(l) >= len(older) && slices.Equal(l[:len(older)], older)
}

// hasWritesOf is continues without the compactions, whose loss loses no data.
func (l timeline) hasWritesOf(older timeline) bool {
	isCompaction := func(e event) bool { return e.compact }
	return slices.DeleteFunc(slices.Clone(l), isCompaction).continues(slices.DeleteFunc(slices.Clone(older), isCompaction))
}

// file returns a real snapshot file.
func (l timeline) file(t *testing.T) []byte {
	t.Helper()
	in := &state.Import{Store: mvcc.NewStore(mvcc.Options{ChunkBytes: 4096}), Auth: must(auth.Restore(1, 0, nil, nil))}
	for _, e := range l {
		switch {
		case e.key != "":
			must(in.Store.Put(&mvcc.PutRequest{Key: []byte(e.key), Value: fmt.Append(nil, e.id)}, nil))
		case e.raise > 0:
			must(0, in.Store.Raise(e.raise))
		case e.compact && in.Store.Revision() > in.Store.CompactRevision():
			must(0, in.Store.Compact(in.Store.Revision()))
		}
	}
	db := must(interchange.Open(must(in.Begin(1, 1, []state.ConfigMember{{ID: 1}})).View(), nil))
	defer db.Close()
	content := must(io.ReadAll(db))
	digest := sha256.Sum256(content)
	return append(content, digest[:]...)
}

// versions returns the events that a client can still read, by revision, and the last and the compacted revision.
func (l timeline) versions() (readable map[int64]event, revision, compacted int64) {
	readable, revision = map[int64]event{}, 1
	newest := map[string]int64{}
	for _, e := range l {
		if !e.compact {
			revision += max(e.raise, 1)
			readable[revision], newest[e.key] = e, revision
		}
		if e.key == "" {
			compacted = revision
			maps.DeleteFunc(readable, func(r int64, e event) bool { return newest[e.key] != r })
		}
	}
	return readable, revision, compacted
}

// takenBackup is the oracle's knowledge of a file.
type takenBackup struct {
	name       string
	ids        conn.History
	data       timeline
	stale      bool // the source had no quorum
	positioned bool // the source could tell its position
	indexed    bool // the index has had the file's record ever since
}

// showsBreakAfter reports whether any fact that b's run could learn shows that b doesn't continue older.
func (b *takenBackup) showsBreakAfter(older *takenBackup) bool {
	if !older.indexed || older.ids != b.ids || older.positioned && b.positioned {
		return true
	}
	had, oldRevision, oldCompacted := older.data.versions()
	has, revision, compacted := b.data.versions()
	for r, e := range has {
		if had[r] != e && (r <= oldRevision || e.raise > 0) {
			return true
		}
	}
	for r, e := range had {
		if has[r] != e && r > compacted {
			return true
		}
	}
	return revision < oldRevision || compacted < oldCompacted
}

// rotationWorld is a cluster, its operator, and a directory of backups.
type rotationWorld struct {
	*testing.T
	rand      *rand.Rand
	keep      int
	dir, away string
	hasLog    bool // false: like etcd, which has no lineage either
	calm      bool // there are outages, but no breaks, so nothing excuses a file beyond --keep

	ids     conn.History
	data    timeline
	disks   []takenBackup // earlier copies of the members' disks
	counter int           // the source of unique values
	second  int           // the clock

	taken     []*takenBackup
	positions []timeline // a position's index is its place here, from 1
	excuses   int        // how many files rotation may keep beyond --keep
	rescues   int        // the files without a quorum since the last confirmed backup or break
	removed   int
}

// TestRotationKeepsAbandonedHistories runs the real rotation on real files. Only the member's comparison of log
// positions is a model, which TestBackupNoticesRevertedMember complements. Each seed is a subtest.
func TestRotationKeepsAbandonedHistories(t *testing.T) {
	removed := 0
	for seed := range uint64(46) {
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) {
			w := &rotationWorld{T: t, rand: rand.New(rand.NewPCG(seed, 0)), dir: t.TempDir(), away: t.TempDir(), hasLog: seed%2 == 0, calm: seed >= 40}
			w.keep = 1 + w.rand.IntN(3)
			w.begin("A", nil)
			for range 80 {
				w.step()
			}
			for range w.keep + 1 { // the backups of an outage expire afterwards
				w.write()
				w.backup(w.data, false)
			}
			removed += w.removed
		})
	}
	t.Logf("rotation removed %d files", removed)
}

func (w *rotationWorld) unique() int {
	w.counter++
	return w.counter
}

func (w *rotationWorld) step() {
	switch n := w.rand.IntN(100); {
	case n < 30:
		w.write()
	case n < 38:
		w.data = w.data.with(event{id: w.unique(), compact: true})
	case n < 46:
		w.disks = append(w.disks, takenBackup{ids: w.ids, data: w.data})
	case n < 76:
		w.backup(w.data, false)
	case n < 80: // from a member without a quorum
		lag := w.rand.IntN(min(3, len(w.data)+1))
		if slices.ContainsFunc(w.data[len(w.data)-lag:], func(e event) bool { return e.raise > 0 }) {
			w.excuses++ // a raise follows this backup
		}
		w.backup(w.data[:len(w.data)-lag], true)
	case w.calm:
	case n < 92:
		w.breakHistory()
	default:
		w.disturbFiles()
	}
}

func (w *rotationWorld) write() {
	for range 1 + w.rand.IntN(4) {
		w.data = w.data.with(event{id: w.unique(), key: fmt.Sprint("k", w.rand.IntN(4))})
	}
}

func (w *rotationWorld) begin(cluster string, data timeline) {
	w.ids, w.data = conn.History{Cluster: cluster}, data
	if w.hasLog {
		w.ids.Lineage = fmt.Sprint(w.unique())
	}
}

func (w *rotationWorld) breakHistory() {
	var disk, file takenBackup
	disk.ids = w.ids
	if len(w.disks) > 0 {
		disk = w.disks[w.rand.IntN(len(w.disks))]
	}
	if len(w.taken) > 0 {
		file = *w.taken[w.rand.IntN(len(w.taken))]
	}
	w.disks = append(w.disks, takenBackup{ids: w.ids, data: w.data}) // the operator may undo the break
	raise := event{id: w.unique(), raise: int64(1000 * w.counter)}
	w.excuses += 1 + w.rescues
	w.rescues = 0
	switch w.rand.IntN(7) {
	case 0:
		w.Log("restore")
		w.begin(w.ids.Cluster, file.data.with(raise))
	case 1:
		w.Log("restore with etcdutl")
		w.begin(w.ids.Cluster, file.data)
	case 2:
		w.Log("recover")
		w.begin(fmt.Sprint("C", w.unique()), disk.data.with(raise))
	case 3:
		w.Log("start on empty disks")
		w.begin(w.ids.Cluster, nil)
	case 4:
		w.Log("revert that the members detect")
		w.ids, w.data = disk.ids, disk.data.with(raise)
	default:
		w.Log("revert that the members miss")
		w.ids, w.data = disk.ids, disk.data
	}
	for range w.rand.IntN(4) { // the revision may overtake the last backup's
		w.write()
	}
}

func (w *rotationWorld) filesIn(dir string) []*takenBackup {
	return slices.DeleteFunc(slices.Clone(w.taken), func(b *takenBackup) bool {
		_, err := os.Stat(filepath.Join(dir, b.name))
		return err != nil
	})
}

func (w *rotationWorld) disturbFiles() {
	here, away := w.filesIn(w.dir), w.filesIn(w.away)
	switch n := w.rand.IntN(8); {
	case n < 3 && len(here) > 0:
		b := here[w.rand.IntN(len(here))]
		w.Log("move away", b.name)
		must(0, os.Rename(filepath.Join(w.dir, b.name), filepath.Join(w.away, b.name)))
	case n < 5 && len(away) > 0:
		b := away[w.rand.IntN(len(away))]
		w.Log("move back", b.name)
		must(0, os.Rename(filepath.Join(w.away, b.name), filepath.Join(w.dir, b.name)))
		w.excuses++
	case n == 5:
		w.Log("set the clock back")
		w.second -= 1000
	case n > 5:
		w.Log("lose or damage the index")
		index := filepath.Join(w.dir, backupIndexFile)
		must(0, os.WriteFile(index, []byte(`{"backups":[{`), 0o600))
		if n == 6 {
			must(0, os.Remove(index))
		}
		for _, b := range w.taken {
			b.indexed = false
		}
		w.excuses += len(here)
	}
}

func (w *rotationWorld) logCheck(earlier feed.Position) (bool, feed.Position) {
	w.positions = append(w.positions, w.data)
	return earlier.Index > 0 && !w.data.continues(w.positions[earlier.Index-1]), feed.Position{Index: uint64(len(w.positions))}
}

func (w *rotationWorld) backup(data timeline, stale bool) {
	w.second++
	_, revision, _ := data.versions()
	r := backupResult{File: backupNamed(w.dir, 1e6+w.second), History: w.ids, Revision: revision, MayBeStale: stale}
	added := &takenBackup{name: filepath.Base(r.File), ids: w.ids, data: data, stale: stale, positioned: w.hasLog && !stale, indexed: true}
	check := noLogCheck
	if added.positioned {
		check = w.logCheck
	}
	for _, b := range w.filesIn(w.away) {
		b.indexed = false
	}
	before := w.filesIn(w.dir)
	w.taken = append(w.taken, added)
	must(0, os.WriteFile(r.File, data.file(w.T), 0o600))
	must(0, r.rotate(w.keep, check))
	w.Logf("backup %s of %v at %d, stale: %t; removed %v, kept %v", added.name, w.ids, revision, stale, r.Removed, r.Protected)

	after := w.filesIn(w.dir)
	for _, b := range before {
		if !slices.Contains(after, b) {
			w.removed++
			w.checkRemoval(b, append(before, added), stale)
		}
	}
	w.checkSaved(added, filepath.Base(r.File), before, after)
	if !stale {
		w.rescues = 0
	} else if slices.Contains(after, added) {
		w.rescues++
	}
	if !stale && (len(after) > w.keep+len(r.Protected) || len(r.Protected) > w.excuses) {
		w.Fatalf("%d files with --keep %d, of which %d are named; the events justify %d more", len(after), w.keep, len(r.Protected), w.excuses)
	}
}

// checkSaved requires that the named file has the new data, as far as a rescue can tell, and that a member that merely
// lags behind the previous backup has added no file.
func (w *rotationWorld) checkSaved(added *takenBackup, name string, before, after []*takenBackup) {
	at := slices.IndexFunc(after, func(b *takenBackup) bool { return b.name == name })
	if at < 0 || !after[at].data.hasWritesOf(added.data) && (!added.stale || after[at].showsBreakAfter(added)) {
		w.Fatalf("%s doesn't have the new backup", name)
	}
	if !added.stale || len(before) == 0 || slices.ContainsFunc(before, func(b *takenBackup) bool { return !b.indexed }) {
		return
	}
	previous := before[len(before)-1]
	if previous.data.continues(added.data) && !previous.showsBreakAfter(added) && slices.Contains(after, added) {
		w.Fatalf("%s is behind %s, but is now the newest file", added.name, previous.name)
	}
}

// checkRemoval requires that another file continues the removed file, or that the next confirmed backup couldn't reveal
// the break by its IDs, its log or its readable versions. The other file must remain or be later, so that two removed
// files can't vouch for each other.
func (w *rotationWorld) checkRemoval(removed *takenBackup, files []*takenBackup, stale bool) {
	if stale {
		w.Fatalf("%s was removed without a quorum", removed.name)
	}
	later := files[slices.Index(files, removed)+1:]
	for _, b := range slices.Concat(later, w.filesIn(w.dir)) {
		if b.data.hasWritesOf(removed.data) {
			return
		}
	}
	next := slices.IndexFunc(later, func(b *takenBackup) bool { return b.indexed && !b.stale && b.ids == removed.ids })
	if next < 0 || later[next].showsBreakAfter(removed) {
		w.Fatalf("%s was the last backup of an abandoned history", removed.name)
	}
}

// The cases that only etcd's files, users or roles produce. A database is a list of "bucket key=number", where a key
// in the bucket "key" is a revision, with "t" for a tombstone.
func TestCompareFiles(t *testing.T) {
	const compacted = "meta scheduledCompactRev=4,meta finishedCompactRev=4,"
	for _, c := range []struct {
		name, older, newer string
		want               succession
	}{
		{"later writes", "key 2=1", "key 2=1,key 3=1", contains},
		{"unfinished compaction", compacted + "key 4=1", "meta scheduledCompactRev=4,key 3=1,key 4=1", contains},
		{"a version that the compaction can't have removed", compacted + "key 4=1", compacted + "key 3=1,key 4=1", contradicts},
		{"another release's tombstone", compacted + "key 3=1", compacted + "key 3=1,key 4t=1", contains},
		{"a restore has reset the index", "meta consistent_index=90,key 2=1", compacted + "meta consistent_index=7,key 4=1", contradicts},
		{"another member's index", "meta consistent_index=9,key 2=1", "meta consistent_index=8,key 2=1", contains},
		{"a lost change of users", "auth authRevision=3", "auth authRevision=2", contradicts},
		{"a deleted user", "authUsers ann=1", "authUsers bob=1", mayContinue},
		{"a changed role", "authRoles r=1", "authRoles r=2", mayContinue},
	} {
		if got := must(compareFiles(databaseOf(t, c.older), databaseOf(t, c.newer))); got != c.want {
			t.Errorf("%s: got %d, want %d", c.name, got, c.want)
		}
	}
}

func databaseOf(t *testing.T, rows string) string {
	path := filepath.Join(t.TempDir(), "db")
	db := must(bbolt.Open(path, 0o600, &bbolt.Options{NoSync: true}))
	defer db.Close()
	number := func(text string) []byte {
		return binary.BigEndian.AppendUint64(nil, must(strconv.ParseUint(text, 10, 64)))
	}
	must(0, db.Update(func(tx *bbolt.Tx) error {
		must(tx.CreateBucket([]byte("key")))
		for row := range strings.SplitSeq(rows, ",") {
			words := strings.Fields(strings.Replace(row, "=", " ", 1))
			key := []byte(words[1])
			if words[0] == "key" {
				key = slices.Concat(number(words[1][:1]), []byte("_"), number("0"), key[1:])
			}
			must(0, must(tx.CreateBucketIfNotExists([]byte(words[0]))).Put(key, number(words[2])))
		}
		return nil
	}))
	return path
}
