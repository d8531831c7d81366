// Package myservice solves the lab "service" without sessions. Each write has a deadline in the log's time. The machine
// refuses a write after its deadline, and keeps each result until then. The client sends every request to all members.
package myservice

import (
	"encoding/json"
	"slices"

	"github.com/holdfast-db/holdfast/course/service"
)

const lifeMillis = 15_000

// message is a request, a response or a remembered result. A request without a kind asks for the log's time.
type message struct {
	Client, Number uint64
	Op             service.Operation
	Deadline       int64
	Result         *string
}

func encode(v any) string {
	text, _ := json.Marshal(v)
	return string(text)
}

func decode(text string) (m message) {
	_ = json.Unmarshal([]byte(text), &m)
	return m
}

type client struct {
	service.Host
	service.Config
	op      service.Operation
	pending *message
	numbers uint64
	backoff int64
}

func NewClient(host service.Host, config service.Config) service.Client {
	return &client{Host: host, Config: config}
}

func (c *client) Begin(op service.Operation) {
	c.op = op
	if op.Kind == service.Get {
		c.start(message{Op: op})
	} else {
		c.start(message{})
	}
}

func (c *client) start(m message) {
	c.numbers++
	m.Client, m.Number = c.ID, c.numbers
	c.pending = &m
	c.backoff = 25
	c.Timeout()
}

func (c *client) Timeout() {
	if c.pending == nil {
		return
	}
	for member := 1; member <= c.Members; member++ {
		if c.pending.Op.Kind == service.Get {
			c.Query(member, encode(c.pending))
		} else {
			c.Send(member, encode(c.pending))
		}
	}
	c.backoff = min(2*c.backoff, 1600)
	c.SetTimer(c.backoff)
}

func (c *client) Refused(int, string) {}

func (c *client) Receive(_ int, text string) {
	r := decode(text)
	if c.pending == nil || r.Number != c.pending.Number {
		return
	}
	asked := c.pending.Op.Kind
	c.pending = nil
	switch {
	case asked == "":
		c.start(message{Op: c.op, Deadline: r.Deadline})
	case r.Result == nil:
		c.FinishUnknown()
	default:
		c.Finish(*r.Result)
	}
}

type machine struct {
	Values  map[string]string
	Results []message
	Clock   int64
}

func NewMachine() service.Machine { return &machine{Values: map[string]string{}, Results: []message{}} }

func (m *machine) Apply(entry service.Entry) string {
	m.Clock = max(m.Clock, entry.Time)
	m.Results = slices.DeleteFunc(m.Results, func(r message) bool { return r.Deadline < m.Clock })
	r := decode(entry.Request)
	if r.Op.Kind == "" {
		return encode(message{Number: r.Number, Deadline: m.Clock + lifeMillis})
	}
	if r.Deadline < m.Clock {
		return encode(message{Number: r.Number})
	}
	if i := slices.IndexFunc(m.Results, func(old message) bool { return old.Client == r.Client && old.Number == r.Number }); i >= 0 {
		return encode(m.Results[i])
	}
	before := m.Values[r.Op.Key]
	if r.Op.Kind == service.Put {
		m.Values[r.Op.Key] = r.Op.Value
	} else {
		m.Values[r.Op.Key] += r.Op.Value
	}
	result := message{Client: r.Client, Number: r.Number, Deadline: r.Deadline, Result: &before}
	m.Results = append(m.Results, result)
	return encode(result)
}

func (m *machine) Query(text string) string {
	r := decode(text)
	return encode(message{Number: r.Number, Result: new(m.Values[r.Op.Key])})
}

func (m *machine) Snapshot() []byte { return []byte(encode(m)) }

func (m *machine) Restore(snapshot []byte) {
	*m = machine{}
	_ = json.Unmarshal(snapshot, m)
}
