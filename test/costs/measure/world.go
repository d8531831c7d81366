package main

import (
	"fmt"
	"math"
	"slices"

	"github.com/holdfast-db/holdfast/member/auth"
	"github.com/holdfast-db/holdfast/member/replica"
	"github.com/holdfast-db/holdfast/member/state"
	"github.com/holdfast-db/holdfast/mvcc"
)

// world is a cluster that has much of one thing. The measured requests come from the user app, and concern the prefix
// r/, the key hotKey in that prefix, and lease 1.
type world struct {
	*cluster
	past   int64 // a revision before the last changes
	serial int   // see unique
}

const hotKey = "r/hot"

// size is a kind of thing that a store holds. add returns the commands that add the i-th such thing.
type size struct {
	name string
	n    int
	add  func(w *world, i int) []state.Body
}

var sizes = []size{
	{"keys", 2000, func(_ *world, i int) []state.Body { return []state.Body{put(scattered("a/", i))} }},
	{"range", 2000, func(_ *world, i int) []state.Body { return []state.Body{put(scattered("r/m", i))} }},
	{"versions", 2000, func(_ *world, i int) []state.Body { return []state.Body{put(hotKey)} }},
	{"tombstones", 1000, func(_ *world, i int) []state.Body { // as at the head of a queue
		return []state.Body{put(scattered("r/a", i)), &mvcc.DeleteRangeRequest{Key: []byte(scattered("r/a", i))}}
	}},
	{"watchers", 1000, func(w *world, i int) []state.Body {
		w.watch(math.MaxInt32, mvcc.WatchRequest{Key: []byte(scattered("w/", i))})
		w.watch(math.MaxInt32, mvcc.WatchRequest{Key: []byte(scattered("w/", i)), End: []byte(scattered("w/", i) + "z")})
		w.watch(0, mvcc.WatchRequest{Key: []byte("r/"), End: []byte("r0")}) // falls behind at the next write
		return nil
	}},
	{"leases", 1000, func(_ *world, i int) []state.Body {
		id := int64(-1 - i)
		return []state.Body{&state.LeaseGrantRequest{ID: id, TTL: 1e6}, &mvcc.PutRequest{Key: []byte(scattered("l/", i)), Lease: id}}
	}},
	{"attached", 1000, func(_ *world, i int) []state.Body {
		return []state.Body{&mvcc.PutRequest{Key: []byte(scattered("l/", i)), Lease: 1}}
	}},
	{"users", 300, func(_ *world, i int) []state.Body {
		name := scattered("user", i)
		return slices.Concat([]state.Body{&auth.UserAdd{Name: name}}, newRole(name, name))
	}},
	{"roles", 100, func(_ *world, i int) []state.Body { return newRole("app", scattered("role", i)) }},
	{"permissions", 100, func(_ *world, i int) []state.Body { return []state.Body{grant("app", scattered("~", i))} }},
}

// scattered returns the i-th of a series of names that are not in order.
func scattered(prefix string, i int) string {
	return fmt.Sprintf("%s%08x", prefix, uint32(i)*2654435761)
}

func put(key string) *mvcc.PutRequest {
	return &mvcc.PutRequest{Key: []byte(key), Value: []byte("value")}
}

func grant(role, prefix string) *auth.RoleGrant {
	return &auth.RoleGrant{Role: role, Permission: auth.Permission{Access: auth.ReadWrite, Key: []byte(prefix), End: []byte(prefix + "~")}}
}

func newRole(user, role string) []state.Body {
	return []state.Body{&auth.RoleAdd{Name: role}, grant(role, "~"+role), &auth.UserGrant{User: user, Role: role}}
}

func newWorld(of size, n int) *world {
	w := &world{cluster: newCluster()}
	w.write(auth.Root, &auth.UserAdd{Name: auth.Root}, &auth.UserGrant{User: auth.Root, Role: auth.Root}, &auth.Enable{},
		&auth.UserAdd{Name: "app"}, &auth.RoleAdd{Name: "app"}, &auth.UserGrant{User: "app", Role: "app"},
		&auth.RoleGrant{Role: "app", Permission: auth.Permission{Access: auth.ReadWrite, Key: []byte("a"), End: []byte("z")}},
		&state.LeaseGrantRequest{ID: 1, TTL: 1e6})
	var commands []state.Body
	for i := range n {
		commands = append(commands, of.add(w, i)...)
	}
	w.fill(commands)
	w.past, commands = w.revision(), nil
	for i := 0; i < n && of.name == "range"; i += 20 {
		commands = append(commands, of.add(w, i)...)
	}
	w.fill(commands)
	w.catchUp()
	return w
}

// fill runs the commands, and then writes the keys that every world has. A search for a revision reads part of a chunk.
// After a value that fills a chunk, that part is the same in all worlds.
func (w *world) fill(commands []state.Body) {
	commands = append(commands, &mvcc.PutRequest{Key: fmt.Append(nil, "filler", w.revision()), Value: make([]byte, w.leader.config.HistoryChunkBytes)})
	for i := range 20 {
		commands = append(commands, put(hotKey), put(scattered("r/z", i)))
	}
	for batch := range slices.Chunk(commands, 2000) {
		w.write(auth.Root, batch...)
	}
}

func (w *world) revision() int64 { return w.leader.replica.Apply.State().Revision() }

// unique returns a new number, for a name or an ID.
func (w *world) unique() int { w.serial++; return 1000 + w.serial }

func caller(user string) auth.Caller { return auth.Caller{Name: user, Revision: math.MaxInt64} }

func (w *world) write(user string, commands ...state.Body) {
	var requests []*replica.Request
	for _, c := range commands {
		requests = append(requests, &replica.Request{Kind: replica.Write, Caller: caller(user), Body: state.AppendBody(nil, c)})
	}
	w.ask(requests...)
}

// watch opens a stream with one watcher, and with credit for the given number of responses.
func (w *world) watch(credit int, request mvcc.WatchRequest) mvcc.StreamID {
	stream, session := mvcc.StreamID(w.unique()), w.leader.replica.Apply.State().Auth().Session(caller("app"))
	w.post(replica.WatchOpenEvent{Stream: stream, Sink: func(responses []mvcc.WatchResponse) {
		if reason := responses[0].CancelReason; reason != "" {
			panic(reason)
		}
	}}, replica.WatchGrantEvent{Stream: stream, Credit: mvcc.Credit{Responses: credit, Bytes: math.MaxInt32}},
		replica.WatchCreateEvent{Stream: stream, Session: session, Request: request})
	return stream
}
