package external

import (
	"bufio"
	"bytes"
	"context"
	"errors"
	"io"
	"os"
	"sync"
	"sync/atomic"
	"time"
)

// The limits on the output of one call.
const (
	replyBytesMax  = 64 << 20
	stderrBytesMax = 1 << 20
)

// The reasons why an exchange has no reply.
var (
	errExited     = errors.New("exited")
	errHung       = errors.New("hung")
	errBudget     = errors.New("over budget")
	errCanceled   = errors.New("canceled")
	errLongReply  = errors.New("long reply")
	errLongStderr = errors.New("long stderr")
)

// process is a running program. One goroutine at a time calls exchange.
type process struct {
	kill   context.CancelCauseFunc
	killed context.Context
	exited chan struct{}
	state  *os.ProcessState // valid once exited is closed

	stdin, stdout *os.File
	replies       *bufio.Scanner
	// stderr is a file, not a pipe. A call's text is then complete when its reply arrives, a read never blocks, and
	// neither does the program. stderrRead is the offset of the first byte that no call has returned.
	stderr     *os.File
	stderrRead atomic.Int64
	probe      [1]byte

	current atomic.Pointer[wait] // nil between exchanges
	// stopping is the exceeded limit, from the moment at which watch asks the program for its stack.
	stopping atomic.Pointer[error]
	once     sync.Once
}

// wait holds the limits of one exchange.
type wait struct {
	ctx   context.Context
	limit time.Duration
}

func startProcess(dir string, words []string) (*process, error) {
	p := &process{exited: make(chan struct{})}
	p.killed, p.kill = context.WithCancelCause(context.Background())
	c := command(p.killed, dir, words)
	stdin, stdout, stderr, err := p.openFiles()
	c.Stdin, c.Stdout, c.Stderr = stdin, stdout, stderr
	if err == nil {
		err = startCommand(c)
	}
	for _, f := range []*os.File{stdin, stdout, stderr} {
		f.Close() // nil if it could not be opened
	}
	if err != nil {
		close(p.exited)
		p.close()
		return nil, err
	}
	p.replies = bufio.NewScanner(p.stdout)
	p.replies.Buffer(make([]byte, 64<<10), replyBytesMax)
	p.replies.Split(longLines())
	go func() {
		_ = c.Wait()   // ProcessState has the result
		_ = c.Cancel() // a child of the program could keep stdout open
		p.state = c.ProcessState
		close(p.exited)
	}()
	go p.watch(c.Process, stackSignal(words[0]))
	return p, nil
}

// longLines is bufio.ScanLines, but doesn't search the beginning of a line again after each read.
func longLines() bufio.SplitFunc {
	searched := 0
	return func(data []byte, atEOF bool) (int, []byte, error) {
		if !atEOF && bytes.IndexByte(data[searched:], '\n') < 0 {
			searched = len(data)
			return 0, nil, nil
		}
		searched = 0
		return bufio.ScanLines(data, atEOF)
	}
}

// openFiles returns the program's ends of the standard files.
func (p *process) openFiles() (stdin, stdout, stderr *os.File, err error) {
	if stdin, p.stdin, err = os.Pipe(); err == nil {
		p.stdout, stdout, err = os.Pipe()
	}
	if err == nil {
		p.stderr, err = os.CreateTemp("", "holdfast-stderr-")
	}
	if err == nil {
		stderr, err = os.OpenFile(p.stderr.Name(), os.O_WRONLY|os.O_APPEND, 0)
		_ = os.Remove(p.stderr.Name()) // Windows refuses, so close tries again
	}
	return stdin, stdout, stderr, err
}

// exchange writes a line, and returns the next line of stdout and the new text of stderr. After an error, the process
// has ended. The reply is valid until the next exchange.
func (p *process) exchange(ctx context.Context, input []byte, limit time.Duration) (reply []byte, stderr string, err error) {
	p.current.Store(&wait{ctx, limit})
	defer p.current.Store(nil)
	_, _ = p.stdin.Write(input) // if the program has ended, stdout still has its last output
	replied := p.replies.Scan()
	if limit := p.stopping.Load(); limit != nil {
		return nil, p.lastWords(), *limit
	}
	if !replied || p.killed.Err() != nil {
		if errors.Is(p.replies.Err(), bufio.ErrTooLong) {
			p.kill(errLongReply)
		}
		<-p.exited // or watch kills a program that has only closed stdout
		if limit := p.stopping.Load(); limit != nil {
			p.kill(*limit)
		}
		p.kill(errExited)
		return nil, p.takeStderr(), context.Cause(p.killed)
	}
	if stderr = p.takeStderr(); len(stderr) > stderrBytesMax {
		p.kill(errLongStderr)
		return nil, stderr, errLongStderr
	}
	return p.replies.Bytes(), stderr, nil
}

// takeStderr returns the unread text, up to one byte more than the limit.
func (p *process) takeStderr() string {
	from := p.stderrRead.Load()
	if n, _ := p.stderr.ReadAt(p.probe[:], from); n == 0 {
		return ""
	}
	text, _ := io.ReadAll(io.NewSectionReader(p.stderr, from, stderrBytesMax+1)) // an error only shortens a log
	if from += int64(len(text)); from > stderrBytesMax/2 && p.stderr.Truncate(0) == nil {
		from = 0
	}
	p.stderrRead.Store(from)
	return string(text)
}

// close ends the process, and returns when the process has ended.
func (p *process) close() {
	p.once.Do(func() {
		p.kill(errCanceled)
		<-p.exited
		p.stdin.Close()
		p.stdout.Close()
		if p.stderr.Close() == nil {
			_ = os.Remove(p.stderr.Name()) // see openFiles
		}
	})
}
