package main

import (
	"crypto/rand"
	"encoding/binary"
	"fmt"
	random "math/rand/v2"
	"sync/atomic"

	"github.com/holdfast-db/holdfast/bench/internal/grpcclient"
	"github.com/holdfast-db/holdfast/bench/internal/load"
)

// sessions send one kind of request on several connections; they are a load.Sender.
type sessions struct {
	clients []*client
	make    func(buf []byte) (kind int32, record []byte)
}

func (s *sessions) Connections() int     { return len(s.clients) }
func (s *sessions) Flush(connection int) { s.clients[connection].flush() }

func (s *sessions) Start(connection int, buf []byte, done grpcclient.Receiver) ([]byte, error) {
	kind, record := s.make(buf)
	return record, s.clients[connection].start(kind, record, done)
}

// nodes describes the znodes of a load. Their paths and values have the sizes of etcd's keys and values.
type nodes struct {
	prefix string
	count  int
	value  []byte
	next   atomic.Int64
}

func newNodes(keys load.Keys) *nodes {
	n := &nodes{prefix: "/holdfast-load-zookeeper", count: keys.Count, value: make([]byte, keys.ValueBytes)}
	rand.Read(n.value)
	return n
}

func (n *nodes) path(b []byte, number int) []byte {
	return appendBuffer(b, fmt.Appendf(nil, "%s%08d", n.prefix, number))
}

// create makes a node that isn't there, open to all.
func (n *nodes) create(b []byte) (int32, []byte) {
	b = n.path(b, int(n.next.Add(1)-1))
	b = appendBuffer(b, n.value)
	b = binary.BigEndian.AppendUint32(b, 1)  // entries of the access list
	b = binary.BigEndian.AppendUint32(b, 31) // all permissions
	b = appendBuffer(b, []byte("world"))
	b = appendBuffer(b, []byte("anyone"))
	return opCreate, binary.BigEndian.AppendUint32(b, 0) // persistent
}

// set writes a node whatever its version is.
func (n *nodes) set(b []byte) (int32, []byte) {
	b = n.path(b, random.IntN(n.count))
	b = appendBuffer(b, n.value)
	return opSetData, binary.BigEndian.AppendUint32(b, 1<<32-1)
}

func (n *nodes) get(b []byte) (int32, []byte) {
	return opGetData, append(n.path(b, random.IntN(n.count)), 0) // without a watch
}
