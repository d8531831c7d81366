package host

import (
	"testing"
	"time"

	"github.com/holdfast-db/holdfast/internal/disk"
	"github.com/holdfast-db/holdfast/transport"
)

// lonely is a world without peers, whose events the test runs by hand.
type lonely struct{ events []func() }

func (*lonely) Now() time.Duration                { return 0 }
func (*lonely) Callers() []transport.Hello        { return nil }
func (*lonely) Reach(string) (*Host, error)       { return nil, ErrNobody }
func (w *lonely) After(_ time.Duration, f func()) { w.events = append(w.events, f) }

func TestKilledTaskUnwindsWithoutReachingTheDisk(t *testing.T) {
	for _, fromInside := range []bool{false, true} {
		w, mem, unwound := &lonely{}, disk.NewMem(), false
		h := New(w)
		fs := guardedFS{mem, &h.killed}
		file, err := fs.Create("/file")
		if err != nil {
			t.Fatal(err)
		}
		before := mem.Ops()
		h.spawn(func(task *task) {
			defer func() { _, _, unwound = file.SyncData(), fs.Remove("/file"), true }()
			if fromInside {
				h.Kill()
			}
			_ = task.Sleep(time.Second)
			t.Error("the task continued after Kill")
		}, func() { t.Error("the task completed after Kill") })
		h.Kill()
		for _, event := range w.events {
			event()
		}
		if !unwound || mem.Ops() != before {
			t.Errorf("killed from inside: %v; unwound: %v; disk operations after Kill: %d", fromInside, unwound, mem.Ops()-before)
		}
	}
}
