package archive

import (
	"fmt"
	"maps"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/holdfast-db/holdfast/member/feed"
	"github.com/holdfast-db/holdfast/member/state"
	"github.com/holdfast-db/holdfast/mvcc"
	"github.com/holdfast-db/holdfast/raft"
	"github.com/holdfast-db/holdfast/vfs"
)

const testDir = "archive"

func must[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}

// cluster is a state machine and its log, which responds like a member.
type cluster struct {
	state     *state.State
	lineage   uint64
	log       []raft.Entry
	discarded uint64 // the entries up to this index can't be read
	seq       uint64
	base      []byte
	// keys is the oracle: the keys at each revision, maintained by put without the state machine.
	keys []map[string]string
}

func newCluster(lineage uint64) *cluster {
	c := &cluster{state: state.New(state.Options{}), lineage: lineage, keys: []map[string]string{nil, {}}}
	c.commit()
	return c
}

func (c *cluster) command(body state.Body) state.Encoded {
	c.seq++
	return state.Encoded{ID: state.RequestID{Member: 0x8e9e05c52164694d, Incarnation: 0x5d1c3a7b9f02e681, Boot: 1, Seq: c.seq}, Term: 1, Body: state.AppendBody(nil, body)}
}

// commit appends and applies one entry.
func (c *cluster) commit(commands ...state.Encoded) {
	e := raft.Entry{Index: raft.Index(len(c.log) + 1), Term: 1, Type: raft.EntryCommand, Data: state.AppendBatch(nil, commands)}
	e.CRC = raft.EntryCRC(e)
	c.log = append(c.log, e)
	must(0, c.state.Apply(uint64(e.Index), 1, e.Data, nil))
}

// put commits one entry with a put for each key.
func (c *cluster) put(keys ...string) {
	var commands []state.Encoded
	for _, key := range keys {
		next := maps.Clone(last(c.keys))
		next[key] = fmt.Sprintf("%d/%d", c.lineage, len(c.keys))
		c.keys = append(c.keys, next)
		commands = append(commands, c.command(&mvcc.PutRequest{Key: []byte(key), Value: []byte(next[key])}))
	}
	c.commit(commands...)
}

// fill commits many keys with incompressible values. The oracle is invalid afterwards.
func (c *cluster) fill(keys, valueBytes int) {
	var commands []state.Encoded
	for i := range keys {
		put := randomPut(i, valueBytes)
		put.Key = fmt.Appendf(nil, "fill/%06d", i)
		commands = append(commands, c.command(put))
	}
	c.commit(commands...)
}

func (c *cluster) respond(q feed.Request) (r feed.Response) {
	if !q.BaseOnly {
		r.Current, r.End = true, feed.Position{Cluster: 7, Lineage: c.lineage, Index: c.state.AppliedIndex(), Term: 1, CRC: last(c.log).CRC,
			HashFormat: state.Format, Hash: c.state.Hash(), Revision: c.state.Revision()}
		r.BaseBegins = q.Restart
		switch {
		case q.After.Lineage != c.lineage:
			r.Relation = feed.Foreign
		case q.After.Index < c.discarded:
			r.Relation = feed.Gap
		default:
			r.Entries, r.BaseBegins = c.log[q.After.Index:], q.WantBase
		}
	}
	if r.BaseBegins {
		c.base = nil
		export := c.state.Export()
		for section, record, ok := export.Next(nil); ok; section, record, ok = export.Next(nil) {
			c.base = feed.AppendRecord(c.base, section, record)
		}
	}
	n := min(len(c.base), max(5000, len(c.base)/2)) // splits the record of a request window
	r.Base, r.BaseEnds, c.base = c.base[:n], n > 0 && n == len(c.base), c.base[n:]
	return r
}

// rig is a recorder with a cluster and a clock.
type rig struct {
	testing.TB
	*cluster
	options  Options
	recorder *recorder
	now      instant
	messages strings.Builder
}

func newRig(t testing.TB) *rig {
	g := &rig{TB: t, cluster: newCluster(1), now: instant{wall: 1_800_000_000_000}}
	g.options = Options{FS: vfs.NewMem(), Dir: testDir, BaseEvery: time.Hour, Report: func(_ Level, m string) { g.messages.WriteString(m + "\n") }}
	return g
}

func startRig(t testing.TB) *rig {
	g := newRig(t)
	g.ok(g.start())
	g.sync()
	return g
}

func (g *rig) ok(err error) {
	g.Helper()
	if err != nil {
		g.Fatal(err)
	}
}

func (g *rig) start() (err error) {
	if g.recorder != nil {
		g.recorder.release()
	}
	g.now.running, g.base = 0, nil
	g.recorder, err = openRecorder(g.options, g.now.wall)
	return err
}

func (g *rig) wait(d time.Duration) {
	g.now = instant{g.now.wall + Time(d.Milliseconds()), g.now.running + d}
}

func (g *rig) poll() error {
	g.wait(pollEvery)
	request := g.recorder.request(g.now)
	request.Restart = true
	response := g.respond(request)
	return g.recorder.record(&response, g.now, g.now)
}

// sync polls until no base is in progress.
func (g *rig) sync() {
	g.Helper()
	for g.ok(g.poll()); g.recorder.base != nil; {
		g.ok(g.poll())
	}
}

// segment writes a finished segment with one entry.
func (g *rig) segment(keys ...string) {
	g.put(keys...)
	g.sync()
	g.ok(g.recorder.pause())
}

func (g *rig) open() *Archive { return must(Open(g.options.FS, g.options.Dir)) }

func (g *rig) read(name string) []byte {
	f := must(g.options.FS.Open(filepath.Join(g.options.Dir, name)))
	defer f.Close()
	data := make([]byte, must(f.Size()))
	must(f.ReadAt(data, 0))
	return data
}

// write replaces a file, or removes it if data is nil.
func (g *rig) write(name string, data []byte) {
	path := filepath.Join(g.options.Dir, name)
	_ = g.options.FS.Remove(path)
	if data != nil {
		f := must(g.options.FS.Create(path))
		defer f.Close()
		must(f.WriteAt(data, 0))
	}
}

func keysOf(r *Restored) map[string]string {
	keys := map[string]string{}
	for _, kv := range must(r.View.KV.Range(&mvcc.RangeRequest{Key: []byte{0}, End: []byte{0}})).KVs {
		keys[string(kv.Key)] = string(kv.Value)
	}
	return keys
}

// restores checks that a target gives the oracle's keys at a revision.
func (g *rig) restores(a *Archive, t Target, c *cluster, revision int64) *Restored {
	g.Helper()
	r, err := a.Restore(t)
	g.ok(err)
	if got := keysOf(r); r.View.Revision() != revision || !maps.Equal(got, c.keys[revision]) {
		g.Fatalf("%v: revision %d with %v, want revision %d with %v", t, r.View.Revision(), got, revision, c.keys[revision])
	}
	return r
}

// restoresSpans restores every revision that the archive lists. clusters are in the order of their lineages.
func (g *rig) restoresSpans(a *Archive, clusters ...*cluster) {
	g.Helper()
	for _, s := range a.Spans() {
		for revision := s.From.Revision; revision <= s.To.Revision; revision++ {
			g.restores(a, Target{History: s.History.ID, Revision: revision}, clusters[s.From.Lineage-1], revision)
		}
	}
}

func (g *rig) refuses(t Target, texts ...string) {
	g.Helper()
	_, err := g.open().Restore(t)
	g.contains(fmt.Sprint(err), texts...)
}

func (g *rig) contains(text string, parts ...string) {
	g.Helper()
	for _, part := range parts {
		if !strings.Contains(text, part) {
			g.Fatalf("no %q in: %s", part, text)
		}
	}
}

func (g *rig) wantSpans(want string) {
	g.Helper()
	var spans []string
	for _, s := range g.open().Spans() {
		spans = append(spans, fmt.Sprintf("%d-%d", s.From.Revision, s.To.Revision))
	}
	if got := strings.Join(spans, " "); got != want {
		g.Fatalf("spans %s, want %s", got, want)
	}
}
