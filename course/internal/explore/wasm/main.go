//go:build js && wasm

// Command wasm is the simulator as a WebAssembly module, for the explorer's static site. It exports one function to its
// web worker: holdfast(request), which takes and returns JSON.
package main

import (
	"encoding/json"
	"fmt"
	"runtime"
	"runtime/debug"
	"syscall/js"
	"time"

	"github.com/holdfast-db/holdfast/course/internal/explore"
)

// The collector shares the simulator's only thread, so it runs rarely: when the heap reaches heapLimit, or has grown fivefold.
const (
	gcPercent = 400
	heapLimit = 512 << 20
)

// pause is the time between two parts of the preparation for the next action.
const pause = 2 * time.Millisecond

func main() {
	debug.SetGCPercent(gcPercent)
	debug.SetMemoryLimit(heapLimit)
	answered := make(chan struct{}, 1)
	js.Global().Set("holdfast", js.FuncOf(func(_ js.Value, args []js.Value) any {
		value, err := answer(args[0].String())
		reply := map[string]any{"value": value}
		if err != nil {
			reply = map[string]any{"error": err.Error()}
		}
		b, err := json.Marshal(reply)
		if err != nil {
			panic(err) // all that is answered has a JSON form
		}
		select {
		case answered <- struct{}{}:
		default:
		}
		return string(b)
	}))
	js.Global().Call("postMessage", map[string]any{"ready": true})
	for range answered {
		// The worker sends its answer, and receives the next request, only while all goroutines wait.
		for more := true; more; more = explore.Prepare() {
			time.Sleep(pause)
		}
		runtime.GC() // rather now than during the next action
	}
}

func answer(request string) (*explore.Answer, error) {
	q := &explore.Request{}
	if err := json.Unmarshal([]byte(request), q); err != nil {
		return nil, err
	}
	if q.NeedsBuild() {
		return nil, fmt.Errorf("mutant %s needs another build of the simulator; open the run with holdfast explore", q.Bug)
	}
	a, err := explore.Play(q)
	if err == nil {
		a.Abridge() // web/worker-source.js restores the film
	}
	return a, err
}
