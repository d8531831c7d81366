//go:build linux

package agent

import (
	"cmp"
	"context"
	"fmt"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
)

// load sends puts, and keeps the list of those that were acknowledged. Its methods are safe for concurrent use.
type load struct {
	mark   func(string) error // adds a mark to the write log; nil if there is no log
	number atomic.Int64
	mu     sync.Mutex
	acks   []ack
}

// put sends one put. An empty key stands for a new key with a small value.
func (l *load) put(m *member, key string) error {
	number := l.number.Add(1)
	key = cmp.Or(key, fmt.Sprint("small/", number))
	ctx, cancel := context.WithTimeout(context.Background(), requestLimit)
	defer cancel()
	response, err := m.kv.Put(ctx, &pb.PutRequest{Key: []byte(key), Value: value(key, number)})
	if err != nil {
		return err
	}
	a := ack{key, number, response.Header.Revision}
	l.mu.Lock()
	defer l.mu.Unlock()
	l.acks = append(l.acks, a)
	if l.mark == nil {
		return nil
	}
	return l.mark(a.mark())
}

func outOfSpace(err error) bool {
	return err != nil && strings.Contains(err.Error(), "database space exceeded")
}

// insist repeats a request through an election or a timeout. A refusal for lack of space is final.
func insist(m *member, request func() error) error {
	deadline := time.Now().Add(waitLimit)
	for {
		err := request()
		if err == nil || outOfSpace(err) || time.Now().After(deadline) {
			return m.explain(err)
		}
		if err := m.running(); err != nil {
			return err
		}
		time.Sleep(100 * time.Millisecond)
	}
}

// add writes n new keys, one after the other.
func (l *load) add(m *member, n int) error {
	for range n {
		if err := insist(m, func() error { return l.put(m, "") }); err != nil {
			return err
		}
	}
	return nil
}

// overwrite writes the same MiB of data as every other call with that size, from concurrent clients. Each client also
// adds a key. The history is then compacted.
func (l *load) overwrite(m *member, dataMiB int) error {
	const clients = 4
	errs := make([]error, clients)
	var group sync.WaitGroup
	for c := range clients {
		group.Go(func() {
			errs[c] = l.add(m, 1)
			for i := c; i < dataMiB*mib/largeBytes && errs[c] == nil; i += clients {
				errs[c] = insist(m, func() error { return l.put(m, fmt.Sprint(largePrefix, i)) })
			}
		})
	}
	group.Wait()
	if err := cmp.Or(errs...); err != nil {
		return err
	}
	return insist(m, m.compact)
}

// acksAt returns the puts that had been acknowledged when the power failed.
func (t *trial) acksAt(r recording, c cut) (acks []ack) {
	for _, m := range r.Marks(ackPrefix, c.index) {
		a, err := parseAck(m.Text)
		t.must(err)
		acks = append(acks, a)
	}
	return acks
}

// compareWith reads all of a member's keys, and compares them with the acknowledged puts.
func (m *member) compareWith(acks []ack) error {
	var all *pb.RangeResponse
	err := insist(m, func() (err error) {
		all, err = m.get(&pb.RangeRequest{Key: []byte{0}, RangeEnd: []byte{0}})
		return err
	})
	if err != nil {
		return err
	}
	return m.explain(compare(acks, all.Kvs))
}

// verify requires that running members have the acknowledged puts, and accept another put.
func (t *trial) verify(acks []ack, members ...*member) {
	for _, m := range members {
		t.must(m.compareWith(acks))
	}
	t.must(insist(members[0], func() error { return new(load).put(members[0], "probe") }))
}
