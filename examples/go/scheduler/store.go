package main

import (
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"strings"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/holdfast-db/holdfast/examples/go/connect"
)

// The keys:
//
//	tasks/ID              a task that waits or runs: its command, when it is due, how often it has run
//	claims/ID             the worker that runs it; the key has that worker's lease
//	results/ID/0000000n   the output of run n
//
// No task is lost: its key exists from the moment when it is added until the transaction that writes its last result.
// If a worker dies, the task stays, the claim ends with the worker's lease, and another worker finds the task due and
// without a claim.
//
// No two workers run a task at once: a transaction creates a claim only if there is none, and a result is accepted only
// while the worker's own claim exists (its create revision differs from that of a later claim). A worker stops its
// commands when it loses its lease.
//
// A task may run more than once. If a worker dies after the command has done its work and before the result is stored,
// the task runs again, so a command has to tolerate being repeated. A worker that was suspended or cut off notices late
// that its lease is gone; until then its command can overlap with that of the next worker. No store can prevent that. A
// command that can't tolerate it has to send the claim's revision ($TASK_FENCE) with each write, as the lock example
// does.
const (
	tasksPrefix   = "tasks/"
	claimsPrefix  = "claims/"
	resultsPrefix = "results/"
)

type task struct {
	ID      string        `json:"id"`
	Due     time.Time     `json:"due"`
	Every   time.Duration `json:"every,omitempty"` // 0: once
	Command []string      `json:"command"`
	Runs    int           `json:"runs"`  // number of finished runs
	Nonce   string        `json:"nonce"` // tells repeated attempts to add this task from another task with the same id

	revision int64  // mod revision of its key: the version of the task
	worker   string // that runs it; "": none
}

type result struct {
	Task   string    `json:"task"` // the task's nonce
	Run    int       `json:"run"`
	Worker string    `json:"worker"`
	Ended  time.Time `json:"ended"`
	Output string    `json:"output"`
	Error  string    `json:"error,omitempty"`
}

// claim is the right to run one version of one task.
type claim struct {
	task  task
	fence int64 // the claim key's create revision; later claims have larger ones
}

type store struct{ client *clientv3.Client }

func absent(key string) clientv3.Cmp { return clientv3.Compare(clientv3.CreateRevision(key), "=", 0) }

func resultKey(id string, run int) string { return fmt.Sprintf("%s%s/%08d", resultsPrefix, id, run) }

// add stores a task. It may be repeated, since the transaction succeeds only if neither the task nor its first result
// exists. (Checking the task alone isn't enough: if the answer to the first attempt is lost, a worker may have finished
// and removed the task before the second attempt, which would then add it again.)
func (s *store) add(ctx context.Context, t task) error {
	if t.ID == "" || strings.Contains(t.ID, "/") {
		return fmt.Errorf("%q is no task id: it must not be empty or contain '/'", t.ID)
	}
	t.Nonce = rand.Text()
	value, err := json.Marshal(t)
	if err != nil {
		return err
	}
	key, first := tasksPrefix+t.ID, resultKey(t.ID, 1)
	return connect.Retry(ctx, func(ctx context.Context) error {
		done, err := s.client.Txn(ctx).
			If(absent(key), absent(first)).
			Then(clientv3.OpPut(key, string(value))).
			Else(clientv3.OpGet(key), clientv3.OpGet(first)).
			Commit()
		if err != nil || done.Succeeded {
			return err
		}
		for _, r := range done.Responses {
			var there struct{ Nonce, Task string }
			for _, kv := range r.GetResponseRange().Kvs {
				if err := json.Unmarshal(kv.Value, &there); err != nil {
					return fmt.Errorf("%s: %w", kv.Key, err)
				}
			}
			if there.Nonce == t.Nonce || there.Task == t.Nonce {
				return nil // an earlier attempt has added it
			}
		}
		return fmt.Errorf("task %q exists already, or its results do; `remove` deletes both", t.ID)
	})
}

// remove deletes a task and its results. The result of a run that is still going on is not stored.
func (s *store) remove(ctx context.Context, id string) error {
	return connect.Retry(ctx, func(ctx context.Context) error {
		_, err := s.client.Txn(ctx).Then(
			clientv3.OpDelete(tasksPrefix+id),
			clientv3.OpDelete(resultsPrefix+id+"/", clientv3.WithPrefix())).Commit()
		return err
	})
}

// tasks returns all tasks with the workers that run them. One transaction reads both, at the same revision.
func (s *store) tasks(ctx context.Context) (tasks []task, err error) {
	var r *clientv3.TxnResponse
	err = connect.Retry(ctx, func(ctx context.Context) (err error) {
		r, err = s.client.Txn(ctx).Then(
			clientv3.OpGet(tasksPrefix, clientv3.WithPrefix()),
			clientv3.OpGet(claimsPrefix, clientv3.WithPrefix())).Commit()
		return err
	})
	if err != nil {
		return nil, err
	}
	workers := map[string]string{}
	for _, kv := range r.Responses[1].GetResponseRange().Kvs {
		workers[string(kv.Key[len(claimsPrefix):])] = string(kv.Value)
	}
	for _, kv := range r.Responses[0].GetResponseRange().Kvs {
		t := task{revision: kv.ModRevision}
		if err := json.Unmarshal(kv.Value, &t); err != nil {
			return nil, fmt.Errorf("%s: %w", kv.Key, err)
		}
		t.worker = workers[t.ID]
		tasks = append(tasks, t)
	}
	return tasks, nil
}

// results returns the results of a task's runs, the oldest first.
func (s *store) results(ctx context.Context, id string) (results []result, err error) {
	r, err := s.client.Get(ctx, resultsPrefix+id+"/", clientv3.WithPrefix())
	if err != nil {
		return nil, err
	}
	for _, kv := range r.Kvs {
		var one result
		if err := json.Unmarshal(kv.Value, &one); err != nil {
			return nil, fmt.Errorf("%s: %w", kv.Key, err)
		}
		results = append(results, one)
	}
	return results, nil
}

// errTaken means that another worker has claimed the task, or that it was changed or removed.
var errTaken = errors.New("the task was taken by another worker, changed or removed")

// claim gets the right to run a task. If an earlier attempt with an unclear outcome has created the claim, it has this
// worker's lease and is valid.
func (s *store) claim(ctx context.Context, t task, worker string, lease clientv3.LeaseID) (*claim, error) {
	key := claimsPrefix + t.ID
	var got *claim
	err := connect.Retry(ctx, func(ctx context.Context) error {
		done, err := s.client.Txn(ctx).
			If(absent(key), clientv3.Compare(clientv3.ModRevision(tasksPrefix+t.ID), "=", t.revision)).
			Then(clientv3.OpPut(key, worker, clientv3.WithLease(lease))).
			Else(clientv3.OpGet(key), clientv3.OpGet(tasksPrefix+t.ID)).
			Commit()
		if err != nil {
			return err
		}
		if done.Succeeded {
			got = &claim{task: t, fence: done.Header.Revision}
			return nil
		}
		claims, tasks := done.Responses[0].GetResponseRange().Kvs, done.Responses[1].GetResponseRange().Kvs
		if len(claims) == 0 || clientv3.LeaseID(claims[0].Lease) != lease ||
			len(tasks) == 0 || tasks[0].ModRevision != t.revision {
			return errTaken
		}
		got = &claim{task: t, fence: claims[0].CreateRevision}
		return nil
	})
	return got, err
}

// finish stores a run's result, deletes the claim, and deletes the task or sets its next due time. One transaction does
// all this, if the claim still exists. If finish is repeated, it finds its own result and is done.
func (s *store) finish(ctx context.Context, c *claim, r result) error {
	value, err := json.Marshal(r)
	if err != nil {
		return err
	}
	key := resultKey(c.task.ID, r.Run)
	then := []clientv3.Op{clientv3.OpPut(key, string(value)), clientv3.OpDelete(claimsPrefix + c.task.ID)}
	next, err := c.task.next(r.Ended)
	if err != nil {
		return err
	}
	return connect.Retry(ctx, func(ctx context.Context) error {
		done, err := s.client.Txn(ctx).
			If(clientv3.Compare(clientv3.CreateRevision(claimsPrefix+c.task.ID), "=", c.fence),
				clientv3.Compare(clientv3.ModRevision(tasksPrefix+c.task.ID), "=", c.task.revision)).
			Then(append(then, next)...).
			Else(clientv3.OpGet(key)).
			Commit()
		if err != nil || done.Succeeded {
			return err
		}
		if kvs := done.Responses[0].GetResponseRange().Kvs; len(kvs) == 1 && string(kvs[0].Value) == string(value) {
			return nil
		}
		return errTaken
	})
}

// release deletes a claim without a result, so that another worker can run the task at once.
func (s *store) release(ctx context.Context, c *claim) error {
	key := claimsPrefix + c.task.ID
	return connect.Retry(ctx, func(ctx context.Context) error {
		_, err := s.client.Txn(ctx).
			If(clientv3.Compare(clientv3.CreateRevision(key), "=", c.fence)).
			Then(clientv3.OpDelete(key)).
			Commit()
		return err
	})
}

// next returns the operation on the task's key after a run: a deletion, or a put with the next due time. Runs that were
// missed because no worker was there are skipped.
func (t task) next(now time.Time) (clientv3.Op, error) {
	if t.Every == 0 {
		return clientv3.OpDelete(tasksPrefix + t.ID), nil
	}
	t.Runs++
	if missed := now.Sub(t.Due); missed > 0 {
		t.Due = t.Due.Add(missed.Truncate(t.Every))
	}
	t.Due = t.Due.Add(t.Every)
	value, err := json.Marshal(t)
	return clientv3.OpPut(tasksPrefix+t.ID, string(value)), err
}
