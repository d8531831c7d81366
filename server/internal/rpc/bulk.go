package rpc

import "sync"

// Large responses are written from bulk buffers, which need a third of the system calls and wake-ups of a buffer
// limited to readyMax. A client that stops reading holds its buffer, so the server lends only a few. Other connections
// keep the limit of readyMax.
const (
	// bulkMax replaces readyMax in a bulk buffer. The last frame may exceed bulkMax, but not unreadMax.
	bulkMax = unreadMax - 2*frameBytes
	// bulkBuffersMax is the number of bulk buffers that a server lends at one time.
	bulkBuffersMax = 32
)

var bulkBuffers = sync.Pool{New: func() any { return new([unreadMax]byte) }}

// fillBulk prepares the next write in a bulk buffer, if more data is queued than an ordinary write holds. Only the
// writing goroutine calls fillBulk, and it calls returnBulk after that write.
func (c *conn) fillBulk() {
	if len(c.waiting) == 0 || c.waiting[0].queued <= readyMax || c.sendWindow <= readyMax || len(c.ready) > bulkMax/2 {
		return
	}
	select {
	case c.server.bulkLent <- struct{}{}:
	default:
		return
	}
	c.bulk = bulkBuffers.Get().(*[unreadMax]byte)
	frames := append(c.bulk[:0], c.ready...)
	recycle(c.ready)
	c.ready = frames
	c.fillTo(bulkMax)
	if len(c.ready) == 0 { // the client has closed the streams' windows, so no write follows
		c.ready = nil
		c.returnBulk()
	}
}

func (c *conn) returnBulk() {
	if c.bulk != nil {
		bulkBuffers.Put(c.bulk)
		c.bulk = nil
		<-c.server.bulkLent
	}
}
