package archive

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/holdfast-db/holdfast/internal/base/ctxtime"
	"github.com/holdfast-db/holdfast/member/feed"
)

const (
	// pollEvery is the time between two requests of a follower that has caught up, and between two rounds of connections.
	pollEvery = 200 * time.Millisecond
	// breakGrace is how long the follower waits for unreachable members before it accepts a gap or another history.
	breakGrace = 10 * time.Second
	// refusalPause is the time for which an endpoint is skipped after a RefusedError. Each login costs a member a bcrypt hash.
	refusalPause = 30 * time.Second
	// complainEvery is the time between two messages about one outage.
	complainEvery = 30 * time.Second
	// maintainEvery is the longest time between two checks for expired and missing files.
	maintainEvery = 10 * time.Minute
)

// RefusedError is an error of a member that a retry won't fix.
type RefusedError struct{ Err error }

func (e *RefusedError) Error() string { return e.Err.Error() }
func (e *RefusedError) Unwrap() error { return e.Err }

// ErrWrite is wrapped by the errors of the archive's disk.
var ErrWrite = errors.New("cannot write the archive")

var (
	errGap     = errors.New("the member no longer has the next entry")
	errForeign = errors.New("the member doesn't continue the archive's history")
)

// Dial opens a stream to a member. The stream ends when ctx is canceled.
type Dial func(ctx context.Context, endpoint string) (feed.Source, error)

// Follower copies a cluster's committed entries to an archive. All methods but Run and Close are safe for concurrent use.
type Follower struct {
	recorder *recorder
	started  time.Time

	current  atomic.Int64 // the time since started at which the archive last had every acknowledged write
	revision atomic.Int64
	followed atomic.Int64 // instant.running; it stands still during an outage, so that no file expires
	outage   atomic.Bool  // no member has continued the archive since a round failed

	backlog    backlog
	refusals   map[string]refusal // by endpoint; empty while a member responds
	heard      time.Time          // when the stream was opened, or last had a response
	complained time.Time          // zero while a member responds
	breakSeen  time.Time          // when a member first failed to continue the archive; zero while a member responds
}

// refusal is an endpoint's last RefusedError.
type refusal struct {
	err error
	at  time.Time
}

// NewFollower locks the directory, which it creates if necessary, and recovers from any crash. The caller must call Close.
func NewFollower(o Options) (*Follower, error) {
	r, err := openRecorder(o, TimeOf(time.Now()))
	switch {
	case errors.Is(err, ErrLocked):
		return nil, err
	case errors.Is(err, errVersion):
		return nil, fmt.Errorf("%w: use the release that wrote the file, or another directory", err)
	case err != nil:
		return nil, writeError(err)
	}
	r.reportRetention()
	f := &Follower{recorder: r, started: time.Now(), refusals: map[string]refusal{}}
	if r.stored.Index != 0 {
		f.current.Store(min(0, int64(r.confirmed-TimeOf(f.started))) * int64(time.Millisecond))
		f.revision.Store(r.stored.Revision)
	}
	return f, nil
}

func writeError(err error) error {
	if err == nil {
		return nil
	}
	return fmt.Errorf("%w: %w", ErrWrite, err)
}

// Cluster returns the cluster ID of the archive's newest history, or 0. Call Cluster before Run.
func (f *Follower) Cluster() uint64 { return f.recorder.stored.Cluster }

// Close unlocks the directory.
func (f *Follower) Close() { f.recorder.release() }

// Lag returns the time since the archive was last known to have every acknowledged write.
func (f *Follower) Lag() time.Duration {
	return time.Since(f.started) - time.Duration(f.current.Load())
}

// Revision returns the last revision that is known to be durable.
func (f *Follower) Revision() int64 { return f.revision.Load() }

// LastBreak returns the time of the archive's last gap or change of history, or 0.
func (f *Follower) LastBreak() Time { return Time(f.recorder.lastBreak.Load()) }

// Oldest returns the oldest restorable time, or 0.
func (f *Follower) Oldest() Time { return Time(f.recorder.oldest.Load()) }

// DamagedFiles returns the number of missing or truncated files that the last check has found.
func (f *Follower) DamagedFiles() int64 { return f.recorder.damaged.Load() }

// BaseFailed reports whether the last base was given up for lack of space.
func (f *Follower) BaseFailed() bool { return f.recorder.baseFailed.Load() }

func (f *Follower) now() instant {
	return instant{TimeOf(time.Now()), time.Duration(f.followed.Load())}
}

// Run follows the cluster until ctx is canceled, the disk fails, or every endpoint returns a RefusedError. After the
// cancellation, Run fetches the writes that were acknowledged until then; see stop.go.
func (f *Follower) Run(ctx context.Context, endpoints []string, dial Dial) error {
	ctx, cancel := context.WithCancel(ctx)
	var maintenance sync.WaitGroup
	defer maintenance.Wait()
	defer cancel()
	maintenance.Go(func() { f.maintain(ctx) })
	streams, closeStreams := context.WithCancel(context.WithoutCancel(ctx))
	defer closeStreams()
	defer context.AfterFunc(ctx, func() { f.limitStop(streams, closeStreams) })()
	for ; !f.backlog.drained && streams.Err() == nil; ctxtime.Sleep(ctx, pollEvery) {
		stopping := ctx.Err() != nil
		before := f.recorder.stored.Index
		if err := f.round(ctx, endpoints, dialer{streams, dial, len(endpoints) > 1}); err != nil {
			return err
		}
		if stopping && f.recorder.stored.Index == before {
			break
		}
	}
	return f.reportStop()
}

// dialer opens streams with a context that outlasts the request to stop.
type dialer struct {
	streams context.Context
	open    Dial
	several bool // there is more than one endpoint
}

func (f *Follower) maintain(ctx context.Context) {
	every := min(maintainEvery, cmp.Or(f.recorder.KeepFor/4, maintainEvery))
	for first := true; ctx.Err() == nil; first = false {
		if err := f.recorder.maintain(f.now(), first); err != nil {
			f.recorder.report(Problem, "cannot check for expired files: %v", err)
		}
		ctxtime.Sleep(ctx, every)
	}
}

// round follows each endpoint in turn, for as long as the endpoint continues the archive. If no endpoint does, round
// begins a new span, preferably in the same history. An error is fatal.
func (f *Follower) round(ctx context.Context, endpoints []string, dial dialer) error {
	var problems []error
	var gap, foreign string
	var refused, responded int
	before := f.current.Load()
	for _, endpoint := range endpoints {
		err := f.followUnlessRefused(ctx, endpoint, dial)
		switch {
		case err == errBasePostponed:
			return nil
		case err == nil || errors.Is(err, ErrWrite):
			return err
		case err == errGap:
			gap, responded = cmp.Or(gap, endpoint), responded+1
		case err == errForeign:
			foreign, responded = cmp.Or(foreign, endpoint), responded+1
		case errors.As(err, new(*RefusedError)):
			refused++
		}
		problems = append(problems, fmt.Errorf("%s: %w", endpoint, err))
	}
	if f.current.Load() != before {
		return nil // an endpoint was followed, so the results of the earlier endpoints are out of date
	}
	if ctx.Err() != nil && gap == "" {
		return nil // a follower that is stopping begins no other history
	}
	f.outage.Store(true)
	if refused == len(endpoints) {
		return errors.Join(problems...)
	}
	if responded > 0 && f.breakSeen.IsZero() {
		f.breakSeen = time.Now()
	}
	if responded > 0 && (responded+refused == len(endpoints) || time.Since(f.breakSeen) >= breakGrace) {
		err := f.follow(ctx, cmp.Or(gap, foreign), dial, true)
		if err == nil || errors.Is(err, ErrWrite) {
			return err
		}
		problems = []error{fmt.Errorf("%s: %w", cmp.Or(gap, foreign), err)}
	}
	if ctx.Err() == nil && f.current.Load() == before && time.Since(f.complained) >= complainEvery {
		f.complained = time.Now()
		f.recorder.report(Problem, "no member can be followed, and the archive is %v behind; retrying. %s",
			f.Lag().Round(time.Second), strings.ReplaceAll(errors.Join(problems...).Error(), "\n", "; "))
	}
	return nil
}

// followUnlessRefused is like follow, but repeats a recent refusal without connecting. A refusal that ends a working
// stream is not repeated, because a new login may succeed.
func (f *Follower) followUnlessRefused(ctx context.Context, endpoint string, dial dialer) error {
	if last, ok := f.refusals[endpoint]; ok && time.Since(last.at) < refusalPause {
		return last.err
	}
	before := f.followed.Load()
	err := f.follow(ctx, endpoint, dial, false)
	if errors.As(err, new(*RefusedError)) && f.followed.Load() == before {
		f.refusals[endpoint] = refusal{err, time.Now()}
	}
	return err
}

// follow stores one member's responses until the stream fails. If restart is set, the first response may begin a new
// span. follow returns nil only after ctx is canceled, when the backlog is stored or the time for the stop has run out.
func (f *Follower) follow(ctx context.Context, endpoint string, dial dialer, restart bool) error {
	streamCtx, cancel := context.WithCancel(dial.streams)
	defer cancel()
	if dial.several {
		defer context.AfterFunc(ctx, func() { f.limitSilence(streamCtx, cancel) })()
	}
	source, err := dial.open(streamCtx, endpoint)
	if err == nil {
		defer source.Close()
	}
	var responses int64
	f.heard = time.Now()
	for err == nil && ctx.Err() == nil {
		var wait time.Duration
		if wait, err = f.poll(streamCtx, source, restart && responses == 0); err != nil {
			break
		}
		if responses++; responses == 1 {
			f.complained, f.breakSeen = time.Time{}, time.Time{}
			clear(f.refusals)
			f.recorder.report(Info, "following %s", endpoint)
		}
		ctxtime.Sleep(ctx, wait)
	}
	if err == nil {
		err = f.drain(streamCtx, source, restart && responses == 0)
	}
	if errors.Is(err, ErrWrite) {
		return err
	}
	if err := f.recorder.pause(); err != nil || dial.streams.Err() != nil {
		return writeError(err)
	}
	if responses > 0 && ctx.Err() == nil && err != errBasePostponed {
		f.recorder.report(Problem, "lost %s at revision %d: %v", endpoint, f.Revision(), err)
	}
	return err
}

// poll sends one request and stores the response. It returns the time to wait before the next request.
func (f *Follower) poll(ctx context.Context, source feed.Source, restart bool) (wait time.Duration, err error) {
	r, sent, began := f.recorder, f.now(), time.Now()
	request := r.request(sent)
	request.Restart = request.Restart || restart
	response, err := source.Next(ctx, request)
	switch {
	case err != nil:
		return 0, err
	case response.Relation == feed.Gap && !response.BaseBegins && !r.restarting(): // a first base is finished even so
		f.backlog.behind = true
		return 0, errGap
	case response.Relation == feed.Foreign && !response.BaseBegins:
		return 0, errForeign
	}
	received := time.Now()
	f.followed.Add(int64(received.Sub(f.heard)))
	f.heard = received
	f.outage.Store(false)
	if err := r.record(&response, sent, f.now()); err == errBasePostponed {
		return 0, err
	} else if err != nil {
		return 0, writeError(err)
	}
	f.revision.Store(r.durable().Revision)
	f.backlog.behind = !response.Current || response.End.Index != r.stored.Index || r.lacksBase()
	if !f.backlog.behind {
		f.current.Store(int64(began.Sub(f.started)))
	}
	if !response.Current || r.base != nil {
		return 0, nil
	}
	return pollEvery - time.Since(began), nil
}
