package world

import (
	"io"
	"math/rand/v2"

	"github.com/holdfast-db/holdfast/sim/consensus"
	"github.com/holdfast-db/holdfast/sim/laboratory/remote"
	"github.com/holdfast-db/holdfast/sim/laboratory/value"
)

// The part of a run that Setup.Compare records. Each life of a program costs a process.
const comparedCalls, comparedLives, comparedBytes = 5000, 20, 16 << 20

// recording holds the calls of a run. The methods that the world calls accept nil.
type recording struct {
	w       *World
	lives   []*life
	current [10]*life // by ID
	calls   []*recordedCall
	bytes   int64
	number  uint64 // of the current call in the file of Setup.Calls
	remote  bool
}

type recordedCall struct {
	Call
	life *life
	at   int64
	// outputs is the hash of the life's effects and views up to this call, or 0 if the call did not return.
	outputs   uint64
	variables map[string]string
}

func newRecording(w *World) *recording {
	out := w.setup.Calls
	if out == nil && !w.setup.Compare || w.setup.Protocol.New == nil {
		return nil
	}
	r := &recording{w: w, remote: implements[remote.Node](w.setup.Protocol)}
	if out != nil {
		w.Remote.Save = func(seq uint64, line []byte) {
			r.number = seq
			if seq == 1 {
				_, _ = io.WriteString(out, remote.Hello)
			}
			_, _ = out.Write(line) // the writer's owner checks for errors
		}
	}
	return r
}

func (r *recording) begin(p *process, c Call) {
	if r == nil {
		return
	}
	if r.w.setup.Compare && (len(r.calls) > comparedCalls || len(r.lives) > comparedLives || r.bytes > comparedBytes) {
		r.w.Abandoned.Store(true)
		r.w.stopIfFailed()
	}
	if c.Method == MethodStart {
		r.current[p.id] = &life{process: p, scope: p.Scope()}
		r.lives = append(r.lives, r.current[p.id])
	}
	r.calls = append(r.calls, &recordedCall{Call: c, life: r.current[p.id], at: r.w.now})
	r.number, r.bytes = uint64(len(r.calls)), r.bytes+value.DigestOf(c.Value).Size
}

func (r *recording) end(p *process, accepted bool) {
	if r != nil && r.w.setup.Compare {
		c := r.calls[len(r.calls)-1]
		c.outputs = c.life.endCall(p.node, accepted)
		c.variables = variablesOf(p.node)
	}
}

// host returns the Host of the process's Node.
func (p *process) host() consensus.Host {
	if r := p.w.recording; r != nil {
		return r.current[p.id]
	}
	return p
}

// life is the Host of a recorded Node. It hashes the Node's effects, and passes them on to the process. Without a
// process, the life repeats an earlier life: the effects go nowhere, and the random numbers are those of draws.
type life struct {
	process *process
	scope   *remote.Scope
	draws   []uint64
	spare   rand.PCG // for a Node that draws more numbers than before
	written uint64
	outputs value.Digest
	failed  bool
}

// effect reports whether the process should get the effect.
func (l *life) effect(parts ...any) bool {
	if plain, err := value.Copy(parts); err == nil {
		l.outputs.Add(value.DigestOf(plain).Hash)
	}
	return l.process != nil
}

// endCall adds a call's result and the Node's view to the hash of the life's outputs, and returns that hash. It returns 0
// if the life has failed.
func (l *life) endCall(n consensus.Node, accepted bool) uint64 {
	var v consensus.View
	if viewer, ok := n.(consensus.Viewer); ok {
		v = viewer.View()
	}
	v.Entry = nil
	if l.failed {
		return 0
	}
	l.effect(accepted, v)
	return l.outputs.Hash
}

func (l *life) Send(to consensus.ID, message any) {
	if l.effect("send", to, message) {
		l.process.Send(to, message)
	}
}

func (l *life) Write(record any) uint64 {
	l.written++
	if l.effect("write", record) {
		l.process.Write(record)
	}
	return l.written
}

func (l *life) Replace(record any) uint64 {
	l.written++
	if l.effect("replace", record) {
		l.process.Replace(record)
	}
	return l.written
}

func (l *life) Apply(index uint64, command consensus.Command) {
	if l.effect("apply", index, command) {
		l.process.Apply(index, command)
	}
}

func (l *life) Restore(index uint64, state []byte) {
	if l.effect("restore", index, state) {
		l.process.Restore(index, state)
	}
}

func (l *life) ServeRead(id uint64) {
	if l.effect("serve", id) {
		l.process.ServeRead(id)
	}
}

func (l *life) Logf(format string, args ...any) {
	if l.process != nil {
		l.process.Logf(format, args...)
	}
}

func (l *life) Fail(f *remote.Fault) {
	l.failed = true
	if l.process != nil {
		l.process.Fail(f)
	}
}

func (l *life) Scope() *remote.Scope { return l.scope }
func (l *life) Rand() *rand.Rand     { return rand.New(l) }

func (l *life) Uint64() (n uint64) {
	switch {
	case l.process != nil:
		n = l.process.Rand().Uint64()
		l.draws = append(l.draws, n)
	case len(l.draws) > 0:
		n, l.draws = l.draws[0], l.draws[1:]
	default:
		n = l.spare.Uint64()
	}
	return n
}
