package rpc

// A streaming handler can also process short messages without waking its goroutine. It registers callbacks, which run
// on the reader and the writer and use the handler's grpc.ServerStream:
//
//	reader:  message  ─▶ take: RecvMsg   ─▶ the goroutine that does the work
//	writer:  response ◀─ answer: SendMsg ◀─ AnswerDirectly, when the work is done
//
// The following methods are available on the grpc.ServerTransportStream of the handler's context.

// TakeDirectly registers a callback that the reader calls when a single short message arrives while the handler is
// blocked in RecvMsg. take calls RecvMsg itself, which returns immediately, and must not block otherwise. If take
// returns false, the handler's RecvMsg wakes up, and returns the message or the error that take received.
func (t *transportStream) TakeDirectly(take func() bool) {
	t.conn.mu.Lock()
	defer t.conn.mu.Unlock()
	t.taker = take
}

// AnswerDirectly schedules answer to run on the writer, soon after the next Server.FinishReady. It never blocks. If
// SendsAtOnce reports true, answer may send a few short messages with SendMsg. It must not block otherwise.
func (t *transportStream) AnswerDirectly(answer func()) { (*directCall)(t).Ready(finisher(answer)) }

// SendsAtOnce reports whether the stream's send queue is empty.
func (t *transportStream) SendsAtOnce() bool {
	t.conn.mu.Lock()
	defer t.conn.mu.Unlock()
	return t.queued == 0
}

// finisher adapts a function to Finisher.
type finisher func()

func (f finisher) Finish() { f() }

// takesDirectly reports whether the stream's only queued message can go to its TakeDirectly callback.
func (k *call) takesDirectly(last bool) bool {
	return k.taker != nil && k.waits && !last && k.problem == nil && len(k.messages) == 1 && k.messages[0].short()
}

// takeDirectly runs the TakeDirectly callback, and wakes the handler if the callback declines. The reader calls it
// without holding conn.mu.
func (k *call) takeDirectly() {
	if !k.taker() {
		k.conn.mu.Lock()
		k.wakeReceiver()
		k.conn.mu.Unlock()
	}
}
