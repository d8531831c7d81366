// Package clusterpin keeps a proxy or a long-running command with one cluster, although another cluster's member may
// take over one of its addresses.
//
// An address changes its owner only between connections, so a [Pin] asks the endpoint for its cluster ID before a
// new connection is used:
//
//   - The first ID is the ID that most of the responding endpoints report. In a tie, the earlier endpoint wins.
//   - An endpoint with another ID is a stranger, and is not used.
//   - A restore or a recovery changes the ID. The pin follows once a majority of all endpoints reports the new ID,
//     and no endpoint reports the old ID. A sole endpoint is such a majority, so no connection waits for its answer.
//   - An endpoint that can't be asked is used, unless it is a stranger that has fallen silent.
//
// The lineage is not compared, because a forced failover changes the lineage, and must not need a restart of each client.
package clusterpin

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/holdfast-db/holdfast/internal/base/ctxtime"
)

const (
	// askTimeout is how long a silent endpoint can delay a Check.
	askTimeout = 2 * time.Second
	// firstSurveyTimeout is how long silent endpoints can delay the first connection.
	firstSurveyTimeout = time.Second
	// idLifetime is how long an ID is reused, so that many short connections don't each cost a question. No member
	// stops and no other member starts within that time.
	idLifetime = 100 * time.Millisecond
	// pendingPause separates the questions to a member that is starting, for which all of its clients may be waiting.
	pendingPause = 250 * time.Millisecond
	// observeDelay spares a sole endpoint the question of a command that ends soon, and limits a proxy's questions.
	observeDelay = time.Second
	// refusalPause spares an endpoint that has only ever rejected the question, because members log each rejection.
	refusalPause = time.Minute
)

// Pin is safe for concurrent use. Set its fields before the first call of a method. A nil Pin passes every Check.
type Pin struct {
	Endpoints func() []string
	// Ask returns the cluster ID at a HOST:PORT, as the function Ask does.
	Ask    func(ctx context.Context, address string) (string, error)
	Report func(message string)
	// Verify is optional. An address for which Verify fails is neither used nor asked.
	Verify func(ctx context.Context, address string) error
	// Former is the ID from an earlier run, or "". It is the first ID if any endpoint still reports it.
	Former string
	// Lifetime is optional. Its end stops the questions that run in the background.
	Lifetime context.Context

	deciding sync.Mutex // held during a survey

	observing sync.Mutex // held during a question to a sole endpoint
	observed  string     // that endpoint's last ID

	mu      sync.Mutex
	cluster string             // "" before the first answer
	left    context.Context    // ends when cluster changes; nil while nobody waits
	leave   context.CancelFunc // ends left

	answers    sync.Map // *answer, by address
	objections sync.Map // the error of the last completed check, by address
}

// answer is the result of the last question to one address.
type answer struct {
	turn    chan struct{} // a mutex for the other fields, held during a question
	cluster string        // the last ID, which is out of date after an error
	err     error
	expires time.Time
}

// Check returns an error if a new connection to an endpoint must not be used. An endpoint that is silent or still
// starting after askTimeout counts as an endpoint that can't be asked.
func (p *Pin) Check(ctx context.Context, endpoint string) error {
	if p == nil {
		return nil
	}
	if err := p.check(ctx, Address(endpoint), askTimeout); !errors.Is(err, errPending) {
		return err
	}
	return nil
}

// check returns errPending if an endpoint without an earlier objection doesn't respond within patience.
func (p *Pin) check(ctx context.Context, address string, patience time.Duration) error {
	err := p.judge(ctx, address, patience)
	if err == nil {
		p.objections.Delete(address)
		return nil
	}
	if objection, ok := p.objections.Load(address); ok && errors.Is(err, errPending) {
		return objection.(error)
	}
	if errors.Is(err, errPending) || ctx.Err() != nil {
		return err
	}
	if _, reported := p.objections.Swap(address, err); !reported {
		p.Report(fmt.Sprintf("not using %s: %v", address, err))
	}
	return err
}

// Excludes reports whether the endpoint has failed its last check.
func (p *Pin) Excludes(endpoint string) bool {
	_, ok := p.objections.Load(Address(endpoint))
	return ok
}

// Left returns a context that ends when the pin next follows another ID. The open connections must then be closed,
// because a member of the old cluster may only have been paused.
func (p *Pin) Left() context.Context {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.left == nil {
		p.left, p.leave = context.WithCancel(context.Background())
	}
	return p.left
}

func (p *Pin) judge(ctx context.Context, address string, patience time.Duration) error {
	if err := p.verify(ctx, address); err != nil {
		return err
	}
	if all := p.Endpoints(); len(all) == 1 && Address(all[0]) == address {
		go p.observe(cmp.Or(p.Lifetime, context.WithoutCancel(ctx)), address)
		return nil
	}
	id, err := p.await(ctx, address, patience)
	if errors.Is(err, errPending) {
		return err
	}
	if err != nil || id == p.current() {
		return nil
	}
	p.decide(ctx, id)
	if own := p.current(); own != id {
		return cmp.Or(ctx.Err(), fmt.Errorf("the endpoint belongs to cluster %s, not to %s. "+
			"After a restore or recovery, stop the old members and restart this process; otherwise correct the endpoints", id, own))
	}
	return nil
}

// observe reports a change of a sole endpoint's ID. The connections stay open, because one of them has found the new ID.
func (p *Pin) observe(ctx context.Context, address string) {
	if !p.observing.TryLock() {
		return
	}
	defer p.observing.Unlock()
	if !ctxtime.Sleep(ctx, observeDelay) {
		return
	}
	id, err := p.await(ctx, address, handshakePatience)
	if err != nil {
		return
	}
	if p.observed != "" && p.observed != id {
		p.Report(fmt.Sprintf("following cluster %s, which the only endpoint %s reports instead of cluster %s", id, address, p.observed))
	}
	p.observed = id
}

// await repeats ask while the endpoint is starting.
func (p *Pin) await(ctx context.Context, address string, patience time.Duration) (string, error) {
	ctx, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	id, err := p.ask(ctx, address)
	for errors.Is(err, errPending) && ctxtime.Sleep(ctx, pendingPause) {
		id, err = p.ask(ctx, address)
	}
	return id, err
}

func (p *Pin) verify(ctx context.Context, address string) error {
	if p.Verify == nil {
		return nil
	}
	return p.Verify(ctx, address)
}

func (p *Pin) current() string {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.cluster
}

// ask returns the ID at an address. After an error, the ID is out of date. Concurrent callers share one question.
func (p *Pin) ask(ctx context.Context, address string) (string, error) {
	began := time.Now()
	stored, _ := p.answers.LoadOrStore(address, &answer{turn: make(chan struct{}, 1)})
	a := stored.(*answer)
	select {
	case a.turn <- struct{}{}:
		defer func() { <-a.turn }()
	case <-ctx.Done():
		return "", errPending
	}
	if a.expires.After(began) {
		return a.cluster, a.err
	}
	id, err := p.Ask(ctx, address)
	if err != nil && ctx.Err() != nil {
		return "", errPending
	}
	var life time.Duration
	switch {
	case err == nil:
		life = idLifetime
	case a.cluster == "" && errors.Is(err, errRejected):
		life = refusalPause
	}
	a.cluster, a.err, a.expires = cmp.Or(id, a.cluster), err, time.Now().Add(life)
	return id, err
}

// decide chooses the first ID, or follows the ID that an endpoint has just reported if the rule allows that.
func (p *Pin) decide(ctx context.Context, id string) {
	p.deciding.Lock()
	defer p.deciding.Unlock()
	old := p.current()
	if old == id {
		return
	}
	former := cmp.Or(old, p.Former)
	ids := p.survey(ctx, former)
	switch {
	case ctx.Err() != nil: // the survey is incomplete
	case former != "" && slices.Contains(ids, former):
		p.adopt(former)
	case old == "":
		p.adopt(slices.MaxFunc(append(ids, id), func(a, b string) int { return count(ids, a) - count(ids, b) }))
	case count(ids, id) > len(p.Endpoints())/2:
		p.adopt(id)
		p.Report(fmt.Sprintf("following cluster %s, which most endpoints report; no endpoint reports cluster %s any more", id, old))
	}
}

func (p *Pin) adopt(id string) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.cluster != "" && p.cluster != id && p.left != nil {
		p.leave()
		p.left = nil
	}
	p.cluster = id
}

// survey returns the IDs that the endpoints report now, in the order of the endpoints. It ends as soon as further
// answers can't change the decision.
func (p *Pin) survey(ctx context.Context, former string) []string {
	timeout := askTimeout
	if former == "" {
		timeout = firstSurveyTimeout
	}
	ctx, release := ctxtime.Half(ctx) // a caller with little time would otherwise never get a decision
	defer release()
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	endpoints := p.Endpoints()
	ids := make([]string, len(endpoints))
	var mu sync.Mutex
	var work sync.WaitGroup
	for i, e := range endpoints {
		work.Go(func() {
			if p.verify(ctx, Address(e)) != nil {
				return
			}
			id, err := p.ask(ctx, Address(e))
			if err != nil {
				return
			}
			mu.Lock()
			defer mu.Unlock()
			ids[i] = id
			if id == former || former == "" && count(ids, id) > len(ids)/2 {
				cancel()
			}
		})
	}
	work.Wait()
	return slices.DeleteFunc(ids, func(id string) bool { return id == "" })
}

func count(ids []string, id string) (n int) {
	for _, other := range ids {
		if other == id {
			n++
		}
	}
	return n
}
