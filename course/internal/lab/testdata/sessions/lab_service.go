// Package myservice solves the lab "service" with the sessions of Ongaro's dissertation, §6.3.
package myservice

import (
	"encoding/json"

	"github.com/holdfast-db/holdfast/course/service"
)

const (
	retryMillis   = 200
	sessionMillis = 20_000
	register      = "register"
)

// request has a number that grows with each new request of a client, also across sessions.
type request struct {
	Number  uint64
	Session uint64 `json:",omitempty"`
	Kind    service.Kind
	Key     string `json:",omitempty"`
	Value   string `json:",omitempty"`
}

type response struct {
	Number  uint64
	Session uint64 `json:",omitempty"`
	Expired bool   `json:",omitempty"`
	Value   string `json:",omitempty"`
}

func encode(v any) string {
	text, err := json.Marshal(v)
	if err != nil {
		panic(err)
	}
	return string(text)
}

func decode[T any](text string) (v T) {
	if err := json.Unmarshal([]byte(text), &v); err != nil {
		panic(err)
	}
	return v
}

type Client struct {
	host    service.Host
	config  service.Config
	member  int
	session uint64 // 0 without a session
	op      service.Operation
	pending request
	waiting bool
	tries   int
}

func NewClient(host service.Host, config service.Config) service.Client {
	return &Client{host: host, config: config, member: 1}
}

func (c *Client) Begin(op service.Operation) {
	c.op = op
	c.proceed()
}

// proceed sends the next request of the operation.
func (c *Client) proceed() {
	next := request{Kind: c.op.Kind, Session: c.session, Key: c.op.Key, Value: c.op.Value}
	if c.session == 0 && c.op.Kind != service.Get {
		next = request{Kind: register}
	}
	next.Number = c.pending.Number + 1
	c.pending = next
	c.waiting = true
	c.tries = 0
	c.send()
}

func (c *Client) send() {
	c.tries++
	if c.pending.Kind == service.Get {
		c.host.Query(c.member, encode(c.pending))
	} else {
		c.host.Send(c.member, encode(c.pending))
	}
	c.host.SetTimer(retryMillis)
}

func (c *Client) retry() {
	c.member = c.member%c.config.Members + 1
	c.send()
}

func (c *Client) Timeout() {
	c.retry()
}

func (c *Client) Refused(from int, text string) {
	if c.waiting && from == c.member && decode[request](text).Number == c.pending.Number {
		c.retry()
	}
}

func (c *Client) Receive(from int, text string) {
	r := decode[response](text)
	if !c.waiting || r.Number != c.pending.Number {
		return
	}
	c.waiting = false
	c.member = from
	c.host.SetTimer(0)
	switch {
	case r.Session != 0:
		c.session = r.Session
		c.proceed()
	case r.Expired:
		c.session = 0
		c.host.FinishUnknown()
	default:
		c.host.Finish(r.Value)
	}
}

type session struct {
	Number uint64
	Result string
	Active int64
}

type Machine struct {
	Values   map[string]string
	Sessions map[uint64]*session
	Clock    int64
}

func NewMachine() service.Machine {
	return &Machine{Values: map[string]string{}, Sessions: map[uint64]*session{}}
}

func (m *Machine) Apply(entry service.Entry) string {
	m.Clock = max(m.Clock, entry.Time)
	m.expire()
	r := decode[request](entry.Request)
	if r.Kind == register {
		id := entry.Index
		m.Sessions[id] = &session{Active: m.Clock}
		return encode(response{Number: r.Number, Session: id})
	}
	s := m.Sessions[r.Session]
	if s == nil {
		return encode(response{Number: r.Number, Expired: true})
	}
	s.Active = m.Clock
	if r.Number > s.Number {
		s.Number = r.Number
		s.Result = m.perform(r)
	}
	return encode(response{Number: s.Number, Value: s.Result})
}

func (m *Machine) expire() {
	for id, s := range m.Sessions {
		if m.Clock-s.Active > sessionMillis {
			delete(m.Sessions, id)
		}
	}
}

func (m *Machine) perform(r request) string {
	before := m.Values[r.Key]
	switch r.Kind {
	case service.Put:
		m.Values[r.Key] = r.Value
	case service.Append:
		m.Values[r.Key] = before + r.Value
	}
	return before
}

func (m *Machine) Query(text string) string {
	q := decode[request](text)
	return encode(response{Number: q.Number, Value: m.Values[q.Key]})
}

func (m *Machine) Snapshot() []byte {
	return []byte(encode(m))
}

func (m *Machine) Restore(snapshot []byte) {
	*m = decode[Machine](string(snapshot))
}
