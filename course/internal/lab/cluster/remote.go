package cluster

import (
	"fmt"

	"github.com/holdfast-db/holdfast/course/service"
)

// Dialog exchanges JSON lines with a program, as package external does. handouts/service-protocol.md specifies the lines.
type Dialog interface {
	Exchange(call string, fields map[string]any, reply any, seq **uint64) error
	ExceededLimit() bool
}

// programError is the panic value for a failure of a program. The first line of text is a summary.
type programError struct{ verdict, text string }

// reply is a program's reply. A pointer distinguishes a missing field from its zero value.
type reply struct {
	Seq      *uint64  `json:"seq"`
	Effects  []effect `json:"effects"`
	Response *string  `json:"response"`
	Snapshot *[]byte  `json:"snapshot"`
	Size     int      `json:"size"`
	Crash    string   `json:"crash"`
}

type effect struct {
	Do      string  `json:"do"`
	To      *int    `json:"to"`
	Request *string `json:"request"`
	MS      *int64  `json:"ms"`
	Result  *string `json:"result"`
}

// Remote returns the solution of a program.
func Remote(d Dialog) Solution {
	return Solution{
		NewClient: func(slot int, host service.Host, config service.Config) service.Client {
			c := &remoteClient{d, slot, host}
			c.call("new_client", map[string]any{"id": config.ID, "members": config.Members})
			return c
		},
		NewMachine: func(slot int) service.Machine {
			m := &remoteMachine{d, slot}
			m.call("new_machine", map[string]any{})
			return m
		},
	}
}

func exchange(d Dialog, call string, fields map[string]any) *reply {
	r := &reply{}
	err := d.Exchange(call, fields, r, &r.Seq)
	switch {
	case err != nil && d.ExceededLimit():
		panic(&programError{Limit, err.Error()})
	case err != nil:
		panic(&programError{crashed, err.Error()})
	case r.Crash != "":
		panic(&programError{crashed, r.Crash})
	}
	return r
}

// need returns a field that a reply must have.
func need[T any](field *T, name string) T {
	if field == nil {
		panic(&programError{crashed, fmt.Sprintf("the program's reply lacks %q", name)})
	}
	return *field
}

type remoteClient struct {
	dialog Dialog
	slot   int
	host   service.Host
}

func (c *remoteClient) call(name string, fields map[string]any) {
	fields["client"], fields["now"] = c.slot, c.host.Now()
	for _, e := range exchange(c.dialog, name, fields).Effects {
		e.perform(c.host)
	}
}

func (e *effect) perform(host service.Host) {
	switch e.Do {
	case "send":
		host.Send(need(e.To, "to"), need(e.Request, "request"))
	case "query":
		host.Query(need(e.To, "to"), need(e.Request, "request"))
	case "set_timer":
		host.SetTimer(need(e.MS, "ms"))
	case "finish":
		host.Finish(need(e.Result, "result"))
	case "finish_unknown":
		host.FinishUnknown()
	default:
		panic(&programError{crashed, fmt.Sprintf(`"do" is %.40q; use send, query, set_timer, finish or finish_unknown`, e.Do)})
	}
}

func (c *remoteClient) Begin(op service.Operation) {
	c.call("begin", map[string]any{"kind": op.Kind, "key": op.Key, "value": op.Value})
}

func (c *remoteClient) Receive(from int, response string) {
	c.call("receive", map[string]any{"from": from, "response": response})
}

func (c *remoteClient) Refused(from int, request string) {
	c.call("refused", map[string]any{"from": from, "request": request})
}

func (c *remoteClient) Timeout() { c.call("timeout", map[string]any{}) }

type remoteMachine struct {
	dialog Dialog
	slot   int
}

func (m *remoteMachine) call(name string, fields map[string]any) *reply {
	fields["machine"] = m.slot
	return exchange(m.dialog, name, fields)
}

func (m *remoteMachine) Apply(e service.Entry) string {
	return need(m.call("apply", map[string]any{"index": e.Index, "time": e.Time, "request": e.Request}).Response, "response")
}

func (m *remoteMachine) Query(request string) string {
	return need(m.call("query", map[string]any{"request": request}).Response, "response")
}

func (m *remoteMachine) Snapshot() []byte {
	return need(m.call("snapshot", map[string]any{}).Snapshot, "snapshot")
}

func (m *remoteMachine) Restore(snapshot []byte) {
	m.call("restore", map[string]any{"snapshot": snapshot})
}

func (m *remoteMachine) memory() int { return m.call("size", map[string]any{}).Size }
