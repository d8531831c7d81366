package main

import (
	"bufio"
	"encoding/binary"
	"io"
	"log"
	"net"
	"os"
	"path/filepath"
	"strconv"
	"sync"
	"time"

	etcdwal "go.etcd.io/etcd/server/v3/storage/wal"
	"go.etcd.io/raft/v3"
	"go.etcd.io/raft/v3/raftpb"
	"go.uber.org/zap"
	"google.golang.org/protobuf/proto"

	"github.com/holdfast-db/holdfast/bench/internal/replbench"
)

// etcdCluster runs etcd's raft and WAL in the loop that etcd's documentation describes: the leader sends while its own
// disk writes. The rest of the server is left out, as it is for Holdfast.
type etcdCluster struct {
	dir   string
	nodes []*etcdNode
	loops sync.WaitGroup // which send
	done  sync.WaitGroup // what else runs
}

// etcdNode is a member; its loop owns all but the queue.
type etcdNode struct {
	id      uint64
	raw     *raft.RawNode
	storage *raft.MemoryStorage
	log     *etcdwal.WAL
	peers   map[uint64]*etcdLink
	listen  net.Listener
	waiting []chan<- error // for each command that isn't applied yet, in their order
	applied uint64

	mu    sync.Mutex
	queue []etcdEvent
	wake  chan struct{}
	over  chan struct{}
	leads bool
}

type etcdEvent struct {
	message  *raftpb.Message
	command  []byte
	done     chan<- error
	campaign bool
}

func startEtcd(dir string, members int) (replbench.Cluster, error) {
	raft.SetLogger(&raft.DefaultLogger{Logger: log.New(io.Discard, "", 0)})
	c := &etcdCluster{dir: dir}
	var peers []raft.Peer
	for id := 1; id <= members; id++ {
		peers = append(peers, raft.Peer{ID: uint64(id)})
	}
	for _, p := range peers {
		n := &etcdNode{id: p.ID, storage: raft.NewMemoryStorage(), peers: map[uint64]*etcdLink{}, wake: make(chan struct{}, 1), over: make(chan struct{})}
		if err := os.MkdirAll(dir, 0o700); err != nil {
			return nil, err
		}
		var err error
		if n.log, err = etcdwal.Create(zap.NewNop(), filepath.Join(dir, strconv.FormatUint(p.ID, 10)), nil); err != nil {
			return nil, err
		}
		if n.raw, err = raft.NewRawNode(&raft.Config{
			ID: p.ID, ElectionTick: 1000, HeartbeatTick: 10, Storage: n.storage, MaxSizePerMsg: 1 << 20, MaxInflightMsgs: 512, CheckQuorum: true, // as etcd's server
		}); err != nil {
			return nil, err
		}
		if err := n.raw.Bootstrap(peers); err != nil {
			return nil, err
		}
		if n.listen, err = net.Listen("tcp", "127.0.0.1:0"); err != nil {
			return nil, err
		}
		c.nodes = append(c.nodes, n)
	}
	for _, n := range c.nodes {
		for _, other := range c.nodes {
			if other != n {
				link, err := dialEtcd(other.listen.Addr().String())
				if err != nil {
					return nil, err
				}
				n.peers[other.id] = link
				c.done.Go(link.write)
			}
		}
		c.done.Go(n.accept)
		c.loops.Go(n.run)
	}
	c.nodes[0].put(etcdEvent{campaign: true})
	return c, wait(func() bool {
		c.nodes[0].mu.Lock()
		defer c.nodes[0].mu.Unlock()
		return c.nodes[0].leads
	})
}

func (n *etcdNode) put(ev etcdEvent) {
	n.mu.Lock()
	n.queue = append(n.queue, ev)
	n.mu.Unlock()
	select {
	case n.wake <- struct{}{}:
	default:
	}
}

func (n *etcdNode) run() {
	for n.raw.HasReady() { // raft ignores a campaign until the bootstrap entries are applied
		n.carryOut(n.raw.Ready())
	}
	clock := time.NewTicker(10 * time.Millisecond)
	defer clock.Stop()
	for {
		select {
		case <-n.over:
			return
		case <-clock.C:
			n.raw.Tick()
		case <-n.wake:
		}
		n.mu.Lock()
		events := n.queue
		n.queue, n.leads = nil, n.raw.BasicStatus().RaftState == raft.StateLeader
		n.mu.Unlock()
		for _, ev := range events {
			n.take(ev)
		}
		for n.raw.HasReady() {
			n.carryOut(n.raw.Ready())
		}
	}
}

func (n *etcdNode) take(ev etcdEvent) {
	switch {
	case ev.message != nil:
		_ = n.raw.Step(ev.message) // what it refuses is sent again
	case ev.campaign:
		_ = n.raw.Campaign()
	default:
		if err := n.raw.Propose(ev.command); err != nil {
			ev.done <- err
			return
		}
		n.waiting = append(n.waiting, ev.done)
	}
}

func (n *etcdNode) carryOut(rd raft.Ready) {
	leader := n.raw.BasicStatus().RaftState == raft.StateLeader
	if leader {
		n.send(rd.Messages)
	}
	if err := n.log.Save(rd.HardState, rd.Entries); err != nil {
		panic(err)
	}
	if err := n.storage.Append(rd.Entries); err != nil {
		panic(err)
	}
	if !leader {
		n.send(rd.Messages)
	}
	for _, e := range rd.CommittedEntries {
		n.apply(e)
	}
	n.raw.Advance(rd)
}

func (n *etcdNode) apply(e *raftpb.Entry) {
	n.applied = e.GetIndex()
	switch {
	case e.GetType() == raftpb.EntryType_EntryConfChange:
		var change raftpb.ConfChange
		if err := proto.Unmarshal(e.GetData(), &change); err != nil {
			panic(err)
		}
		n.raw.ApplyConfChange(&change)
	case len(e.GetData()) > 0 && len(n.waiting) > 0:
		n.waiting[0] <- nil
		n.waiting = n.waiting[1:]
	}
	if n.applied%10_000 == 0 { // etcd keeps 5000 for slow followers
		_ = n.storage.Compact(n.applied - 5000)
	}
}

func (n *etcdNode) send(messages []*raftpb.Message) {
	for _, m := range messages {
		if link := n.peers[m.GetTo()]; link != nil {
			b, err := proto.Marshal(m)
			if err != nil {
				panic(err)
			}
			select {
			case link.out <- b:
			default: // raft sends it again
			}
		}
	}
}

// etcdLink carries messages one way, each behind its length.
type etcdLink struct {
	conn net.Conn
	out  chan []byte
}

func dialEtcd(address string) (*etcdLink, error) {
	conn, err := net.Dial("tcp", address)
	return &etcdLink{conn, make(chan []byte, 4096)}, err
}

func (l *etcdLink) write() {
	w := bufio.NewWriterSize(l.conn, 1<<20)
	for b := range l.out {
		_, _ = w.Write(binary.LittleEndian.AppendUint32(nil, uint32(len(b))))
		_, _ = w.Write(b)
		if len(l.out) == 0 {
			_ = w.Flush()
		}
	}
	l.conn.Close()
}

func (n *etcdNode) accept() {
	var readers sync.WaitGroup
	defer readers.Wait()
	for {
		conn, err := n.listen.Accept()
		if err != nil {
			return
		}
		readers.Go(func() { n.read(conn) })
	}
}

func (n *etcdNode) read(conn net.Conn) {
	defer conn.Close()
	r := bufio.NewReaderSize(conn, 1<<20)
	var size [4]byte
	for {
		if _, err := io.ReadFull(r, size[:]); err != nil {
			return
		}
		b, m := make([]byte, binary.LittleEndian.Uint32(size[:])), &raftpb.Message{}
		if _, err := io.ReadFull(r, b); err != nil {
			return
		}
		if err := proto.Unmarshal(b, m); err != nil {
			panic(err)
		}
		n.put(etcdEvent{message: m})
	}
}

func (c *etcdCluster) Propose(command []byte) error {
	done := make(chan error, 1)
	c.nodes[0].put(etcdEvent{command: command, done: done})
	return <-done
}

func (c *etcdCluster) Close() error {
	for _, n := range c.nodes {
		close(n.over)
	}
	c.loops.Wait()
	var closes []func() error
	for _, n := range c.nodes {
		n.listen.Close()
		closes = append(closes, n.log.Close)
	}
	for _, n := range c.nodes {
		for _, link := range n.peers {
			close(link.out)
		}
	}
	c.done.Wait()
	if err := closeAll("etcd", closes); err != nil {
		return err
	}
	return os.RemoveAll(c.dir)
}
