package host

import (
	"iter"
	"slices"
	"time"
)

// task is a coroutine of a process. It implements recovery.Host.
type task struct {
	host   *Host
	next   func() (struct{}, bool)
	stop   func()
	yield  func(struct{}) bool
	done   func()
	active bool
}

// unwind is the panic that ends the task of a killed process.
type unwind struct{}

// spawn runs body until it first blocks, and calls done after body has returned.
func (h *Host) spawn(body func(*task), done func()) {
	if h.killed {
		return
	}
	t := &task{host: h, done: done}
	t.next, t.stop = iter.Pull(func(yield func(struct{}) bool) {
		defer func() {
			if r := recover(); r != nil && r != (unwind{}) {
				panic(r)
			}
		}()
		t.yield = yield
		growStack(0)
		body(t)
	})
	h.tasks = append(h.tasks, t)
	t.resume()
}

// growStack grows a new coroutine's stack in one step, while the stack is empty. Recovery would
// otherwise grow it several times, and each time copy all its frames.
//
//go:noinline
func growStack(i int) byte {
	var frame [12 << 10]byte
	return frame[i]
}

func (t *task) resume() {
	h := t.host
	if h.killed {
		return
	}
	t.active = true
	_, blocked := t.next()
	t.active = false
	if !blocked && !h.killed {
		h.tasks = slices.DeleteFunc(h.tasks, func(other *task) bool { return other == t })
		t.done()
	}
}

// await calls begin, then blocks until wake is called or the timeout passes. wake must be called
// from an event of the World; a late call has no effect.
func (t *task) await(timeout time.Duration, begin func(wake func())) {
	if t.host.killed {
		panic(unwind{})
	}
	woken := false
	wake := func() {
		if !woken {
			woken = true
			t.resume()
		}
	}
	t.host.world.After(timeout, wake)
	begin(wake)
	if !t.yield(struct{}{}) {
		panic(unwind{})
	}
}
