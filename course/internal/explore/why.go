package explore

import (
	"encoding/json"
	"sync"

	"github.com/holdfast-db/holdfast/sim"
)

// lastRun is the most recent run. The page requests an explanation at every step, and repeating a seed takes seconds.
var lastRun struct {
	sync.Mutex
	key    string
	result *sim.Result
	unseen bool // the run served only an explanation, and no Answer has its film
}

// runKey is equal for requests that select the same run and film.
func (q *Request) runKey() string {
	run := *q
	run.Why = nil
	key, err := json.Marshal(run)
	if err != nil {
		panic(err) // a Request has a JSON form
	}
	return string(key)
}

// explain answers Request.Why. The caller holds lastRun.
func explain(q *Request) (*Answer, error) {
	if lastRun.key != q.runKey() {
		if _, err := play(q); err != nil {
			return nil, err
		}
		lastRun.unseen = true
	}
	why, err := lastRun.result.Explain(*q.Why)
	if err != nil {
		return nil, err
	}
	return &Answer{Why: why}, nil
}
