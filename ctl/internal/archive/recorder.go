package archive

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"math/rand/v2"
	"path/filepath"
	"sync/atomic"
	"time"

	"github.com/holdfast-db/holdfast/internal/member/feed"
	"github.com/holdfast-db/holdfast/vfs"
)

const (
	// A journal is finished when it reaches this age, or this size of entries.
	segmentAge   = 5 * time.Minute
	segmentBytes = 8 << 20
	// idleMarkEvery is the interval at which the archive records that the cluster is idle.
	idleMarkEvery = 10 * time.Second
	// baseBytesMin is the size of entries after which a new base is due, unless bases are large.
	baseBytesMin = 64 << 20
)

// Options configure a follower.
type Options struct {
	FS        vfs.FS
	Dir       string
	KeepFor   time.Duration // 0: keep everything
	BaseEvery time.Duration
	// Report receives the follower's messages, possibly from several goroutines.
	Report func(level Level, message string)
}

// Level is the severity of a follower's message.
type Level string

// The levels.
const (
	Info    Level = "info"
	Problem Level = "error"
)

func (o *Options) report(level Level, format string, args ...any) {
	o.Report(level, fmt.Sprintf(format, args...))
}

// instant is a reading of both clocks.
type instant struct {
	wall    Time
	running time.Duration // since the follower started, by the monotonic clock
}

// recorder stores a member's responses. It reads no clock and starts no goroutine. After an error, only release may be
// called: a failed sync is never retried.
type recorder struct {
	Options
	lock         io.Closer
	uptimeBefore int64 // Mark.Uptime when this follower started

	next        fileID // of the next base or journal
	stored      Mark   // the durable end of the newest history; zero if there is none
	confirmed   Time   // like stored.Confirmed, but includes the idle responses that were not stored
	clockBehind bool

	journal       *blockFile // nil between segments
	journalHeader header
	base          *blockFile // the base in progress, or nil
	baseHeader    header

	lastBase      Mark
	lastBaseID    fileID
	lastBaseBytes int64
	needsBase     atomic.Bool  // damage has made the end unrestorable; also set by maintain
	lastBreak     atomic.Int64 // the Time at which the last span began, unless that span is the first
}

// ErrLocked means that another follower uses the directory.
var ErrLocked = errors.New("another follower is writing to the directory")

// unusable reports whether err means that this process can't judge a file, which may well be intact.
func unusable(err error) bool { return errors.Is(err, errVersion) || errors.Is(err, fs.ErrPermission) }

func openRecorder(o Options, now Time) (r *recorder, err error) {
	if err := o.FS.MkdirAll(o.Dir); err != nil {
		return nil, err
	}
	r = &recorder{Options: o, next: fileID{Number: 1}}
	if r.lock, err = o.FS.Lock(filepath.Join(o.Dir, lockName)); errors.Is(err, vfs.ErrLocked) {
		return nil, fmt.Errorf("%w %s: give each follower its own directory", ErrLocked, o.Dir)
	} else if err != nil {
		return nil, err
	}
	err = r.recoverFiles()
	// On a full disk, a shorter KeepFor must be able to make room for the recovery.
	if errors.Is(err, vfs.ErrNoSpace) && r.resume() == nil && r.maintain(instant{wall: now}, false) == nil {
		err = r.recoverFiles()
	}
	if err == nil {
		err = r.resume()
	}
	if err != nil {
		r.release()
		return nil, err
	}
	return r, nil
}

// resume finds the end of the newest history.
func (r *recorder) resume() error {
	a, err := scan(r.FS, r.Dir)
	if err != nil || len(a.Histories) == 0 {
		return err
	}
	newest := last(a.Histories)
	if f := last(newest.files); unusable(f.err) {
		return fmt.Errorf("%s: %w: use the release that wrote the file, or another directory", filepath.Join(r.Dir, f.name()), f.err)
	}
	for _, h := range a.Histories {
		for _, f := range h.files {
			r.uptimeBefore = max(r.uptimeBefore, f.To.Uptime)
			if r.next.Number = max(r.next.Number, f.ID.Number+1); h != newest {
				continue
			}
			// If the last header is unreadable, the end is unknown, and only a new history is safe.
			r.next.History, r.stored, r.confirmed = f.ID.History, f.To, f.To.Confirmed
			if f.isBase() && f.err == nil {
				r.lastBase, r.lastBaseID, r.lastBaseBytes = f.From, f.ID, f.size
			}
		}
	}
	if f := last(newest.files); f.isBase() && f.err == nil && r.next.Number == f.ID.Number+1 {
		r.next.Number = f.ID.Number // the base has no segment yet
	}
	if spans := a.Spans(); len(spans) > 1 {
		r.lastBreak.Store(int64(last(spans).From.Received))
	}
	r.needsBase.Store(!newest.endIsRestorable())
	return nil
}

// release closes the files without finishing them.
func (r *recorder) release() {
	for _, f := range []*blockFile{r.journal, r.base} {
		if f != nil {
			f.close()
		}
	}
	_ = r.lock.Close() // the lock file has no data
}

func (r *recorder) uptime(now instant) int64 { return r.uptimeBefore + now.running.Milliseconds() }

// restarting reports whether the first base of a span is in progress. Entries are not stored before that base is
// complete, so every segment has a base.
func (r *recorder) restarting() bool { return r.base != nil && !r.baseHeader.Continues }

// request returns the next request to send.
func (r *recorder) request(now instant) feed.Request {
	every := min(r.BaseEvery, cmp.Or(r.KeepFor, r.BaseEvery))
	due := r.needsBase.Load() || r.uptime(now)-r.lastBase.Uptime >= every.Milliseconds() ||
		r.stored.Bytes-r.lastBase.Bytes >= uint64(max(baseBytesMin, 2*r.lastBaseBytes))
	return feed.Request{After: r.stored.Position, WantBase: due && r.base == nil, Restart: r.stored.Index == 0, BaseOnly: r.restarting()}
}

// record durably stores a response that either continues the archive or belongs to a base.
func (r *recorder) record(response *feed.Response, sent, received instant) error {
	if !r.restarting() {
		b := r.batchOf(response, sent, received)
		if response.Relation == feed.Continues {
			if err := r.appendBatch(&b, response.BaseBegins); err != nil {
				return err
			}
		}
		if response.BaseBegins {
			if err := r.beginBase(response.Relation, b.end); err != nil {
				return err
			}
		}
	}
	if r.base == nil {
		return nil
	}
	if err := r.base.writeSynced(response.Base); err != nil || !response.BaseEnds {
		return err
	}
	return r.finishBase()
}

// batchOf adds the times to a response. A clock that has jumped back widens the interval at both ends.
func (r *recorder) batchOf(response *feed.Response, sent, received instant) batch {
	began := min(sent.wall, received.wall)
	b := batch{earliest: min(r.confirmed, began), entries: response.Entries}
	b.end = Mark{Position: response.End, Received: max(sent.wall, received.wall) + 1, Confirmed: b.earliest, Uptime: r.uptime(received), Bytes: r.stored.Bytes}
	if response.Current {
		b.end.Confirmed = began
	}
	if response.Relation != feed.Foreign {
		floor := max(r.stored.Received, r.confirmed)
		behind := Interval{b.end.Received, floor}.late()
		if behind && !r.clockBehind {
			r.report(Problem, "the clock reads %v, but the archive has reached %v: until then, changes are dated by an interval; check the clock", received.wall, floor)
		}
		r.clockBehind, b.end.Received = behind, max(b.end.Received, floor)
	}
	for _, e := range b.entries {
		b.end.Bytes += uint64(len(e.Data))
	}
	return b
}

// appendBatch stores a batch. Unless force is set, it skips most batches of an idle cluster.
func (r *recorder) appendBatch(b *batch, force bool) (err error) {
	if err := b.checkFollows(&r.stored); err != nil {
		return fmt.Errorf("the member sent an invalid response: %w", err)
	}
	jumpedBack := b.end.Confirmed < r.confirmed
	r.confirmed = b.end.Confirmed
	if !force && !jumpedBack && len(b.entries) == 0 && b.end.Uptime-r.stored.Uptime < idleMarkEvery.Milliseconds() {
		return nil
	}
	if r.journal == nil {
		r.checkBase()
		r.journalHeader = header{ID: r.next, Continues: true, From: r.stored, To: r.stored}
		r.next.Number++
		if r.journal, err = createFile(r.FS, r.Dir, journalExt, r.journalHeader); err != nil {
			return err
		}
		if err := r.journal.publish(r.FS); err != nil {
			return err
		}
	}
	if err := r.journal.writeSynced(b.append(nil)); err != nil {
		return err
	}
	if err := r.checkJournal(); err != nil {
		return err
	}
	r.stored = b.end
	if from := &r.journalHeader.From; b.end.Bytes-from.Bytes >= segmentBytes || b.end.Uptime-from.Uptime >= segmentAge.Milliseconds() {
		return r.finishSegment()
	}
	return nil
}

// checkBase asks for a new base if the last base is gone, as after the directory was emptied between two journals.
func (r *recorder) checkBase() {
	if f, _, err := openFile(r.FS, r.Dir, r.lastBaseID, baseExt); err == nil {
		f.close()
	} else if !r.needsBase.Swap(true) {
		r.report(Problem, "cannot read the last base (%v); taking a new base. Run holdfast archive verify", err)
	}
}

// checkJournal detects a journal that was removed or replaced, because writes to such a file still succeed.
func (r *recorder) checkJournal() error {
	f, err := r.FS.Open(r.journal.path)
	if err != nil {
		return fmt.Errorf("the journal was removed or is unreadable: %w", err)
	}
	defer f.Close()
	size, err := f.Size()
	if err == nil && size != r.journal.offset {
		err = fmt.Errorf("another process has changed %s", r.journal.path)
	}
	return err
}

// finishSegment replaces the journal, if there is one, with a segment.
func (r *recorder) finishSegment() error {
	journal := r.journal
	if journal == nil {
		return nil
	}
	journal.close()
	r.journal = nil
	if err := finishJournal(r.FS, r.Dir, journal.id, r.stored); err != nil {
		return err
	}
	return r.FS.Remove(journal.path)
}

// beginBase creates a base at a mark. The next segment begins at the same mark, and gets the same number.
func (r *recorder) beginBase(relation feed.Relation, at Mark) (err error) {
	if err := errors.Join(r.abandonBase(), r.finishSegment()); err != nil {
		return err
	}
	id := r.next
	if relation != feed.Continues && id == r.lastBaseID {
		id.Number++ // the last base has no segment
	}
	if relation == feed.Foreign {
		id.History = rand.Uint32()
	}
	r.baseHeader = header{ID: id, Continues: relation == feed.Continues, From: at, To: at}
	r.base, err = createFile(r.FS, r.Dir, baseExt, r.baseHeader)
	return err
}

func (r *recorder) finishBase() error {
	base, h := r.base, &r.baseHeader
	if err := base.publish(r.FS); err != nil {
		return err
	}
	base.close()
	r.base, r.lastBase, r.lastBaseID, r.lastBaseBytes = nil, h.From, h.ID, base.offset
	if r.needsBase.Swap(false) || !h.Continues && r.stored.Index != 0 {
		r.lastBreak.Store(int64(h.From.Received))
	}
	if !h.Continues {
		r.reportBreak(h)
		r.next, r.stored, r.confirmed = h.ID, h.From, h.From.Confirmed
	}
	r.report(Info, "saved a base at revision %d to %s", h.From.Revision, base.path)
	return nil
}

// reportBreak says which changes are missing before the first base of a span.
func (r *recorder) reportBreak(base *header) {
	switch old, now := r.stored, base.From; {
	case old.Index == 0:
	case base.ID.History == r.next.History:
		r.report(Problem, "gap: no reachable member still has the next entry, so the archive is missing %s", Missing(old, now))
	default:
		r.report(Problem, "new history: the cluster (ID %x, lineage %x) doesn't continue history %s (ID %x, lineage %x), which ends at revision %d and is kept. "+
			"History %s begins at revision %d; any changes from %v to %v are missing. Unless the cluster was restored or recovered on purpose, check the members' volumes and --endpoints",
			now.Cluster, now.Lineage, r.next.history(), old.Cluster, old.Lineage, old.Revision, base.ID.history(), now.Revision, r.confirmed, now.Received)
	}
}

// abandonBase removes the base in progress, if there is one.
func (r *recorder) abandonBase() error {
	base := r.base
	if base == nil {
		return nil
	}
	base.close()
	r.base = nil
	return r.FS.Remove(base.path + tempSuffix)
}

// pause finishes all files when a stream has ended, so that a copy of only the finished files is complete.
func (r *recorder) pause() error {
	if err := r.abandonBase(); err != nil {
		return err
	}
	if r.confirmed > r.stored.Confirmed {
		idle := batch{earliest: r.confirmed, end: r.stored}
		idle.end.Confirmed, idle.end.Received = r.confirmed, max(r.confirmed, r.stored.Received)
		if err := r.appendBatch(&idle, true); err != nil {
			return err
		}
	}
	return r.finishSegment()
}
