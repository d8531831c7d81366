package applications

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/holdfast-db/holdfast/test/runner"
)

const (
	startPatience = 3 * time.Minute // only guards against hangs
	// finishPatience is how long a trial waits for the next application to finish. An abandoned lease ends sooner.
	finishPatience = 45 * time.Second
	pollInterval   = 100 * time.Millisecond
)

// trial is one event on one server, with all applications.
type trial struct {
	*runner.Trial
	libraries    []*library
	programs     map[string]func(command string) // by library
	password     string                          // of the applications; "" if they don't log in
	tls          *tls.Config                     // of Go's applications
	certificates string                          // the same as a directory
	operator     *clientv3.Client
	history      history
	log          *os.File // of the programs' output
	background   sync.WaitGroup

	mu           sync.Mutex
	applications []*application // by ID
	broken       error          // a program has exited, or has printed no valid report
}

func perform(base *runner.Trial, e event, selected []*library) *outcome {
	t, out := &trial{Trial: base, libraries: selected, programs: map[string]func(string){}}, &outcome{}
	ctx, cancel := context.WithCancel(t.Context)
	t.Context, t.Patience = ctx, startPatience
	err := t.Try(func() {
		e.boot(t)
		t.startApplications()
		t.MoveLeader(1)
		t.Pause(time.Second)
		fmt.Fprintln(t.log, "the event begins")
		e.steps(t)
		t.finish()
		out.Applications = t.judge()
		t.Must("check the members", runner.Failure(t.Verdict()...))
	})
	if err != nil {
		out.FailedStep = err.Error()
	}
	cancel()
	t.background.Wait()
	if t.operator != nil {
		t.operator.Close()
		t.log.Close()
	}
	return out
}

// startApplications starts the holders and then the others, so that the same applications wait in every trial.
func (t *trial) startApplications() {
	var err error
	t.operator, err = t.Connect(t.Context, 2)
	t.Must("connect", err)
	t.log, err = os.Create(filepath.Join(t.Dir, "applications.log"))
	t.Must("create a log", err)
	t.Logs["applications"] = t.log.Name()
	var holders, others []*application
	for _, l := range t.libraries {
		t.programs[l.Name] = t.launch(l)
		for _, a := range plan(l) {
			if a.Role == holder {
				holders = append(holders, a)
			} else {
				others = append(others, a)
			}
		}
	}
	for _, a := range others {
		if a.exclusive() && a.Role != busy && !slices.ContainsFunc(holders, func(h *application) bool { return h.key == a.key }) {
			a.key = a.Use + "s/" + a.Library // the rival doesn't run
		}
	}
	t.start(holders)
	for batch := range slices.Chunk(others, 20) { // a cold program that starts everything at once is late with renewals
		t.start(batch)
	}
}

// start starts applications, and waits until each is at work or has a key in its queue.
func (t *trial) start(list []*application) {
	for _, a := range list {
		urls := map[string]string{"n1": t.ClientURL(1), "n2": t.ClientURL(2), "n3": t.ClientURL(3), crowd: t.ClientURL(3)}[a.Role]
		if !a.pinned() {
			urls = t.ClientURL(2) + "," + t.ClientURL(1) + "," + t.ClientURL(3)
		}
		t.mu.Lock()
		id := len(t.applications)
		t.applications = append(t.applications, a)
		t.mu.Unlock()
		t.programs[a.Library](fmt.Sprintf("start %d %s %s %s %s", id, a.Use, a.Role, a.key, urls))
	}
	for deadline := time.Now().Add(startPatience); ; t.Pause(3 * pollInterval) {
		t.readHistory()
		late := t.find(func(a *application) bool {
			if a.ended != "" && t.Server == runner.Etcd {
				return false // a member of etcd sometimes rejects a token that another member has just issued
			}
			return !a.ready && !(a.exclusive() && t.history.keysOf(a.lease) > 0)
		})
		if len(late) == 0 {
			return
		}
		if a := late[0]; a.ended != "" || time.Now().After(deadline) {
			t.Must("start "+a.String(), fmt.Errorf("the application isn't ready: %s", a.reason))
		}
	}
}

// receive records a line of a program's output.
func (t *trial) receive(line string) {
	t.mu.Lock()
	defer t.mu.Unlock()
	first, report, _ := strings.Cut(line, " ")
	id, err := strconv.Atoi(first)
	if err != nil || id < 0 || id >= len(t.applications) {
		t.broken = fmt.Errorf("the report %q names no application", line)
		return
	}
	a := t.applications[id]
	if a.ended != "" || t.Context.Err() != nil {
		return
	}
	fmt.Fprintln(t.log, time.Now().Format("15:04:05.000"), a, line)
	if err := a.record(report); err != nil {
		t.broken = fmt.Errorf("the report %q: %w", line, err)
	}
	if a.ended != "" && a.lease != 0 {
		go t.revoke(a.lease) // only saves the time until the lease expires
	}
}

func (t *trial) revoke(lease int64) error {
	_, err := repeat(t.Context, func(ctx context.Context) (*clientv3.LeaseRevokeResponse, error) {
		return t.operator.Revoke(ctx, clientv3.LeaseID(lease))
	})
	if errors.Is(err, rpctypes.ErrLeaseNotFound) {
		return nil
	}
	return err
}

// find returns copies of the applications that match. It calls match under the lock.
func (t *trial) find(match func(*application) bool) (found []application) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.Must("run the applications", t.broken)
	for _, a := range t.applications {
		if match(a) {
			found = append(found, *a)
		}
	}
	return found
}

func (t *trial) tell(command string) {
	fmt.Fprintln(t.log, command)
	for _, tell := range t.programs {
		tell(command)
	}
}

// finish gives the applications time to show that they still work.
func (t *trial) finish() {
	t.Await(1, 2, 3)
	t.Pause(2 * time.Second) // the libraries reconnect while the locks are still held
	t.tell("finish")
	t.changeWatchedKeys(lastValue)
	for pending, progress := -1, time.Now(); pending != 0 && time.Since(progress) < finishPatience; t.Pause(pollInterval) {
		if n := len(t.find(func(a *application) bool { return a.ended == "" && !(a.done && a.sawLast()) })); n != pending {
			pending, progress = n, time.Now()
		}
	}
}

func (t *trial) changeWatchedKeys(value string) {
	puts := []clientv3.Op{clientv3.OpPut("services/", value), clientv3.OpPut(crowdKey, value)}
	for _, l := range t.libraries {
		puts = append(puts, clientv3.OpPut(keyOf(l, configuration, balanced), value))
	}
	t.do("put", clientv3.OpTxn(nil, puts, nil))
}

func (t *trial) do(step string, op clientv3.Op) {
	t.Retry(step, 1, func(ctx context.Context, c *clientv3.Client) error {
		_, err := c.Do(ctx, op)
		return err
	})
}

// judge reads the history after the reports, so that the history covers every report.
func (t *trial) judge() (verdicts []verdict) {
	all := t.find(func(*application) bool { return true })
	t.readHistory()
	t.Must("check the history", t.history.check())
	for _, a := range all {
		verdicts = append(verdicts, t.history.judge(&a))
	}
	return verdicts
}

// readHistory extends the history at least to the current revision.
func (t *trial) readHistory() {
	t.Retry("read the history", 1, func(ctx context.Context, c *clientv3.Client) error {
		now, err := c.Get(ctx, "any")
		if err != nil || t.history.revision() >= now.Header.Revision {
			return err
		}
		for r := range c.Watch(ctx, "", clientv3.WithPrefix(), clientv3.WithRev(t.history.revision()+1)) {
			for _, e := range r.Events {
				t.history = append(t.history, change{e.Kv.ModRevision, string(e.Kv.Key), string(e.Kv.Value), e.Kv.Lease, e.Kv.Version})
			}
			if r.Err() != nil || t.history.revision() >= now.Header.Revision {
				return r.Err()
			}
		}
		return errors.New("the watch ended early")
	})
}
