package archive

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"path/filepath"
	"sync"
	"sync/atomic"
	"time"

	"github.com/holdfast-db/holdfast/member/feed"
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

func (o *Options) basePeriod() time.Duration { return min(o.BaseEvery, cmp.Or(o.KeepFor, o.BaseEvery)) }

// instant is a reading of both clocks.
type instant struct {
	wall    Time
	running time.Duration // for which members have responded since the follower started, by the monotonic clock
}

// tail is the point at which the recorder appends.
type tail struct {
	next      fileID // of the next base or journal
	stored    Mark   // the end of the newest history; zero if there is none
	confirmed Time   // like stored.Confirmed, but includes the idle responses that were not stored
}

// recorder stores a member's responses. It reads no clock and starts no goroutine. After an error other than
// errBasePostponed, only release may be called: a failed sync is never retried.
type recorder struct {
	Options
	lock         io.Closer
	uptimeBefore int64 // Mark.Uptime when this follower started

	tail
	previous    *tail // the tail of the published files while restarting, and otherwise nil
	outrun      bool  // while restarting: the member has discarded the next entry, so only the base is fetched
	clockBehind bool
	stopping    bool // no periodic base begins

	journal       *blockFile // nil between segments
	journalHeader header
	base          *blockFile // the base in progress, or nil
	baseHeader    header

	lastBase      Mark
	lastBaseID    fileID
	lastBaseBytes int64
	baseNotBefore time.Duration // the instant.running at which a base that didn't fit is tried again
	baseFailed    atomic.Bool   // the last base didn't fit
	needsBase     atomic.Bool   // damage has made the end unrestorable; also set by maintain
	lastBreak     atomic.Int64  // the Time at which the last span began, unless that span is the first

	surveying sync.Mutex   // keeps an older survey from overwriting the results of a newer survey
	surveyed  uint64       // the file number after which the next survey checks folds
	oldest    atomic.Int64 // the oldest restorable Time, or 0
	damaged   atomic.Int64 // the number of missing or truncated files
}

// ErrLocked means that another follower uses the directory.
var ErrLocked = errors.New("another follower is writing to the directory")

// unusable reports whether err means that this process can't judge a file, which may well be intact.
func unusable(err error) bool { return errors.Is(err, errVersion) || errors.Is(err, fs.ErrPermission) }

func openRecorder(o Options, now Time) (r *recorder, err error) {
	if err := o.FS.MkdirAll(o.Dir); err != nil {
		return nil, err
	}
	r = &recorder{Options: o, tail: tail{next: fileID{Number: firstNumber(now)}}}
	if r.lock, err = o.FS.Lock(filepath.Join(o.Dir, lockName)); errors.Is(err, vfs.ErrLocked) {
		return nil, fmt.Errorf("%w %s: give each follower its own directory", ErrLocked, o.Dir)
	} else if err != nil {
		return nil, err
	}
	err = r.recoverFiles()
	// On a full disk, a shorter KeepFor must be able to make room for the recovery.
	if errors.Is(err, vfs.ErrNoSpace) && r.load() == nil && r.maintain(instant{wall: now}, false) == nil {
		err = r.recoverFiles()
	}
	if err == nil {
		err = r.load()
	}
	if err != nil {
		r.release()
		return nil, err
	}
	return r, nil
}

// load continues the uptime and the newest history of the earlier followers.
func (r *recorder) load() error {
	a, err := r.survey(0)
	if err != nil {
		return err
	}
	for _, h := range a.Histories {
		for _, f := range h.files {
			r.uptimeBefore = max(r.uptimeBefore, f.To.Uptime)
		}
	}
	if spans := a.spansOf(Filter{}); len(spans) > 1 {
		r.lastBreak.Store(int64(last(spans).From.Received))
	}
	return r.resume(a)
}

// resume finds the end of the newest history.
func (r *recorder) resume(a *Archive) error {
	if len(a.Histories) == 0 {
		return nil
	}
	newest := last(a.Histories)
	if f := last(newest.files); unusable(f.err) {
		return fmt.Errorf("%s: %w", filepath.Join(r.Dir, f.name()), f.err)
	}
	for _, f := range newest.files {
		// If the last header is unreadable, the end is unknown, and only a new history is safe.
		r.next.History, r.stored, r.confirmed = f.ID.History, f.To, f.To.Confirmed
		if f.isBase() && f.err == nil {
			r.lastBase, r.lastBaseID, r.lastBaseBytes = f.From, f.ID, f.size
		}
	}
	if !newest.endIsRestorable() {
		r.needsBase.Store(true)
	}
	return nil
}

// closeFiles closes the files without finishing them.
func (r *recorder) closeFiles() {
	for _, f := range []*blockFile{r.journal, r.base} {
		if f != nil {
			f.close()
		}
	}
	r.journal, r.base = nil, nil
}

// release closes the files, and unlocks the directory.
func (r *recorder) release() {
	r.closeFiles()
	_ = r.lock.Close() // the lock file has no data
}

func (r *recorder) uptime(now instant) int64 { return r.uptimeBefore + now.running.Milliseconds() }

// durable returns the last mark that survives a crash.
func (r *recorder) durable() Mark {
	if r.restarting() {
		return r.previous.stored
	}
	return r.stored
}

// request returns the next request to send.
func (r *recorder) request(now instant) feed.Request {
	return feed.Request{After: r.stored.Position, WantBase: r.baseDue(now), Restart: r.stored.Index == 0, BaseOnly: r.restarting() && r.outrun}
}

// record durably stores a response that either continues the archive or belongs to a base.
func (r *recorder) record(response *feed.Response, sent, received instant) error {
	err := r.recordEntries(response, sent, received)
	if err == nil && r.base != nil && len(response.Base) > 0 {
		err = r.base.writeSynced(response.Base)
	}
	if err == nil && r.base != nil && response.BaseEnds {
		err = r.finishBase()
	}
	if doesNotFit(err) && !r.restarting() && (r.base != nil || response.BaseBegins) {
		return r.postponeBase(err, received)
	}
	return err
}

// recordEntries stores a response's entries, and creates the base that the response begins, if any.
func (r *recorder) recordEntries(response *feed.Response, sent, received instant) error {
	if response.BaseBegins {
		if err := r.abandonBase(); err != nil {
			return err
		}
	}
	if r.restarting() && (r.outrun || response.Relation != feed.Continues) {
		r.outrun = true
		return nil
	}
	b := r.batchOf(response, sent, received)
	if response.Relation == feed.Continues {
		if err := r.appendBatch(&b, response.BaseBegins); err != nil {
			return err
		}
	}
	if response.BaseBegins {
		return r.beginBase(response.Relation, b.end)
	}
	return nil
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
func (r *recorder) appendBatch(b *batch, force bool) error {
	if err := b.checkFollows(&r.stored); err != nil {
		return fmt.Errorf("the member sent an invalid response: %w", err)
	}
	jumpedBack := b.end.Confirmed < r.confirmed
	r.confirmed = b.end.Confirmed
	if !force && !jumpedBack && len(b.entries) == 0 && b.end.Uptime-r.stored.Uptime < idleMarkEvery.Milliseconds() {
		return nil
	}
	if r.journal == nil {
		if err := r.beginJournal(); err != nil {
			return err
		}
	}
	if err := r.journal.writeSynced(b.append(nil)); err != nil {
		return err
	}
	if r.restarting() {
		r.stored = b.end
		return nil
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

func (r *recorder) beginJournal() (err error) {
	r.journalHeader = header{ID: r.next, Continues: true, From: r.stored, To: r.stored}
	r.next.Number++
	if r.journal, err = createFile(r.FS, r.Dir, journalExt, r.journalHeader); err != nil || r.restarting() {
		return err
	}
	r.checkBase()
	return r.journal.publish(r.FS)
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
	if err := finishJournal(r.FS, r.Dir, journal.id, journal.id.Number, r.stored); err != nil {
		return err
	}
	return r.FS.Remove(journal.path)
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
