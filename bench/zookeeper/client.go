package main

import (
	"bufio"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"net"
	"sync"
	"time"

	"github.com/holdfast-db/holdfast/bench/internal/grpcclient"
)

// client is a ZooKeeper session for load. Like grpcclient.Conn, it has two goroutines for any number of outstanding
// requests, and sends all queued requests with one system call. Responses arrive in the order of the requests.
type client struct {
	net  net.Conn
	in   *bufio.Reader
	wake chan struct{}
	done chan struct{}

	mu      sync.Mutex
	out     []byte
	xid     int32
	waiting []grpcclient.Receiver
	ended   error
}

// Types of requests, as in ZooDefs.OpCode.
const (
	opCreate  = 1
	opGetData = 4
	opSetData = 5
	opPing    = 11
)

const (
	sessionTimeout = 40_000 // ms; the most that a server with ticks of 2 s allows
	pingEvery      = 10 * time.Second
	pingXid        = -2
)

// open begins a session.
func open(address string) (*client, error) {
	conn, err := net.DialTimeout("tcp", address, 5*time.Second)
	if err != nil {
		return nil, err
	}
	// ConnectRequest: protocol version, last zxid, timeout, session id, password of 16 bytes, read-only.
	hello := binary.BigEndian.AppendUint32(nil, 45)
	hello = append(hello, make([]byte, 4+8)...)
	hello = binary.BigEndian.AppendUint32(hello, sessionTimeout)
	hello = append(hello, make([]byte, 8)...)
	hello = appendBuffer(hello, make([]byte, 16))
	hello = append(hello, 0)
	c := &client{net: conn, in: bufio.NewReaderSize(conn, 64<<10), wake: make(chan struct{}, 1), done: make(chan struct{})}
	if _, err = conn.Write(hello); err == nil {
		_, err = c.frame()
	}
	if err != nil {
		conn.Close()
		return nil, fmt.Errorf("ZooKeeper at %s: %w", address, err)
	}
	go c.write()
	go c.read()
	return c, nil
}

func appendBuffer(b, data []byte) []byte {
	return append(binary.BigEndian.AppendUint32(b, uint32(len(data))), data...)
}

// frame reads an answer without its length.
func (c *client) frame() ([]byte, error) {
	var length [4]byte
	if _, err := io.ReadFull(c.in, length[:]); err != nil {
		return nil, err
	}
	n := binary.BigEndian.Uint32(length[:])
	if n > 16<<20 {
		return nil, fmt.Errorf("invalid response length %d", n)
	}
	b := make([]byte, n)
	_, err := io.ReadFull(c.in, b)
	return b, err
}

// start queues a request: a type, and its record.
func (c *client) start(kind int32, record []byte, done grpcclient.Receiver) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.ended != nil {
		return c.ended
	}
	c.xid++
	c.out = binary.BigEndian.AppendUint32(c.out, uint32(8+len(record)))
	c.out = binary.BigEndian.AppendUint32(c.out, uint32(c.xid))
	c.out = binary.BigEndian.AppendUint32(c.out, uint32(kind))
	c.out = append(c.out, record...)
	c.waiting = append(c.waiting, done)
	return nil
}

func (c *client) flush() {
	select {
	case c.wake <- struct{}{}:
	default:
	}
}

func (c *client) write() {
	var sending []byte
	ping := time.NewTicker(pingEvery) // a session without requests would end
	defer ping.Stop()
	for {
		select {
		case <-c.wake:
		case <-ping.C:
			c.ping()
		case <-c.done:
			return
		}
		c.mu.Lock()
		sending, c.out = c.out, sending[:0]
		c.mu.Unlock()
		if _, err := c.net.Write(sending); err != nil {
			c.net.Close() // the reading goroutine tells everybody
			return
		}
	}
}

func (c *client) ping() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.out = binary.BigEndian.AppendUint32(c.out, 8)
	c.out = binary.BigEndian.AppendUint32(c.out, 1<<32+pingXid)
	c.out = binary.BigEndian.AppendUint32(c.out, opPing)
}

func (c *client) read() {
	defer close(c.done)
	for {
		if c.in.Buffered() == 0 {
			c.flush()
		}
		answer, err := c.frame()
		if err == nil && len(answer) < 16 {
			err = errors.New("truncated response")
		}
		if err != nil {
			c.end(err)
			return
		}
		if binary.BigEndian.Uint32(answer) == 1<<32+pingXid {
			continue
		}
		c.mu.Lock()
		if len(c.waiting) == 0 {
			c.mu.Unlock()
			c.end(errors.New("unexpected response"))
			return
		}
		done := c.waiting[0]
		c.waiting = c.waiting[1:]
		c.mu.Unlock()
		done.End(outcome(int32(binary.BigEndian.Uint32(answer[12:])))) // behind xid and zxid
	}
}

// outcome is an answer's error code, as in KeeperException.Code.
func outcome(code int32) error {
	switch code {
	case 0:
		return nil
	case -101:
		return errors.New("the node doesn't exist")
	case -110:
		return errNodeExists
	}
	return fmt.Errorf("ZooKeeper error %d", code)
}

var errNodeExists = errors.New("the node exists")

func (c *client) end(err error) {
	c.net.Close()
	c.mu.Lock()
	c.ended = fmt.Errorf("the session is lost: %w", err)
	waiting := c.waiting
	c.waiting = nil
	c.mu.Unlock()
	for _, done := range waiting {
		done.End(c.ended)
	}
}

func (c *client) close() {
	c.net.Close()
	<-c.done
}
