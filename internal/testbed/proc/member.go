package proc

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"sync"
	"syscall"
	"time"

	"github.com/holdfast-db/holdfast/internal/base/platform"
)

// readyLine is the message that a server prints once it serves linearizable requests. Harnesses wait for this exact
// text.
const readyLine = "ready to serve client requests"

// ErrNotRunning is returned for an operation that needs a live process.
var ErrNotRunning = errors.New("proc: member is not running")

// Member is one server process with its address, its data directory and its log. New and Join make them; the zero value
// is not usable. Methods may be called from several goroutines.
type Member struct {
	Name      string // n1, n2, …
	ClientURL string // SCHEME://HOST:PORT
	PeerURL   string // SCHEME://HOST:PORT, as others dial it
	Dir       string // has all files of this member
	DataDir   string // Dir/data, made by the server
	// ListenPeerURL is the URL at which the member listens for peers: PeerURL, unless Options.PeerURL names a proxy.
	ListenPeerURL string
	LogPath       string // Dir/log, appended to at every start

	host   string
	ports  [2]int
	spawn  func(start func() error) error
	binary string
	args   []string
	extra  []string // of SetExtra
	env    []string

	syncDelay SyncDelay

	mu      sync.Mutex
	process *process // that runs, or the last one; nil before the first start
	starts  int
}

// process is one process of the member.
type process struct {
	*Process
	logStart int64 // size of the log when the process started
}

// Start starts the process with the member's flags and extra ones after them (the last of a repeated flag wins).
// It does not wait until the member serves, which it never does without a quorum.
func (m *Member) Start(extra ...string) error {
	return m.StartCommand(func(cmd *exec.Cmd) { cmd.Args = append(cmd.Args, extra...) })
}

// StartCommand is like Start, but lets edit change the arguments, environment and working directory first.
func (m *Member) StartCommand(edit func(*exec.Cmd)) error {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.runningLocked() {
		return fmt.Errorf("proc: %s is already running (pid %d)", m.Name, m.process.Cmd.Process.Pid)
	}
	log, err := os.OpenFile(m.LogPath, os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o600)
	if err != nil {
		return fmt.Errorf("proc: log of %s: %w", m.Name, err)
	}
	defer log.Close() // the child has its own copy
	start, err := log.Seek(0, 2)
	if err != nil {
		return fmt.Errorf("proc: log of %s: %w", m.Name, err)
	}
	cmd := exec.Command(m.binary, slices.Concat(m.args, m.extra)...)
	cmd.Dir, cmd.Env = m.Dir, m.env
	cmd.Stdout, cmd.Stderr = log, log
	cmd.SysProcAttr = platform.ChildAttributes(syscall.SIGKILL)
	edit(cmd)
	if err := delaySyncs(cmd, m.syncDelay); err != nil {
		return err
	}
	if err := m.spawn(cmd.Start); err != nil {
		return fmt.Errorf("proc: start %s: %w", m.Name, err)
	}
	m.process = &process{Watch(cmd), start}
	m.starts++
	return nil
}

// WaitReady returns when the process has printed its ready line. If the process ends before that, or ctx does, the
// error has the end of the log.
func (m *Member) WaitReady(ctx context.Context) error {
	m.mu.Lock()
	l := m.process
	m.mu.Unlock()
	if l == nil {
		return ErrNotRunning
	}
	poll := time.NewTicker(5 * time.Millisecond)
	defer poll.Stop()
	for {
		ready, err := logContains(m.LogPath, l.logStart, readyLine)
		if err != nil {
			return fmt.Errorf("proc: log of %s: %w", m.Name, err)
		}
		if ready {
			return nil
		}
		select {
		case <-l.exited:
			return fmt.Errorf("proc: %s exited before it was ready: %v\n%s", m.Name, l.err, m.LogTail(20))
		case <-ctx.Done():
			return fmt.Errorf("proc: %s is not ready: %w\n%s", m.Name, ctx.Err(), m.LogTail(20))
		case <-poll.C:
		}
	}
}

// SetExtra sets flags that every later start adds after the member's own. They replace those of an earlier call.
func (m *Member) SetExtra(args ...string) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.extra = args
}

// FilesDir returns the directory that has the member's subdirectory "snap". Up to release 0.10, that is the data directory itself.
func (m *Member) FilesDir() string {
	if _, err := os.Stat(filepath.Join(m.DataDir, "snap")); err == nil {
		return m.DataDir
	}
	return filepath.Join(m.DataDir, "member")
}

// WALDir returns the directory that has the WAL of a member without --wal-dir.
func (m *Member) WALDir() string {
	if dir := m.FilesDir(); dir != m.DataDir {
		return filepath.Join(dir, "wal")
	}
	return m.DataDir
}

// SetBinary lets every later start run another build of the server.
func (m *Member) SetBinary(path string) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.binary = path
}

// Restart is Start and WaitReady.
func (m *Member) Restart(ctx context.Context, extra ...string) error {
	if err := m.Start(extra...); err != nil {
		return err
	}
	return m.WaitReady(ctx)
}

// Kill ends the process with SIGKILL and returns when it is gone: no handler runs, nothing is flushed.
func (m *Member) Kill() error {
	exited, err := m.BeginKill()
	if err != nil {
		return err
	}
	<-exited
	return nil
}

// BeginKill sends SIGKILL and doesn't wait until the process is gone: with much memory that takes a while.
func (m *Member) BeginKill() (exited <-chan struct{}, err error) {
	l, err := m.signal(syscall.SIGKILL)
	if err != nil {
		return nil, err
	}
	return l.exited, nil
}

// Stop asks the process to end (SIGTERM) and waits. After grace it kills the process and returns an error, since a
// server must end by itself.
func (m *Member) Stop(grace time.Duration) error {
	l, err := m.signal(syscall.SIGTERM)
	if err != nil {
		return err
	}
	if l.WaitOrKill(time.Now().Add(grace)) {
		return fmt.Errorf("proc: %s did not exit within %v of SIGTERM", m.Name, grace)
	}
	return nil
}

// Pause stops the process with SIGSTOP: its sockets stay open, and it sends nothing.
func (m *Member) Pause() error { _, err := m.signal(platform.SIGSTOP); return err }

// Resume continues a paused process.
func (m *Member) Resume() error { _, err := m.signal(platform.SIGCONT); return err }

// Running reports whether the process runs; a paused one does.
func (m *Member) Running() bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.runningLocked()
}

// Exited returns a channel that is closed when the process has ended; nil before the first start.
func (m *Member) Exited() <-chan struct{} {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.process == nil {
		return nil
	}
	return m.process.exited
}

// ExitCode returns the exit code of the last process, −1 if a signal ended it or it still runs.
func (m *Member) ExitCode() int {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.process == nil || m.runningLocked() {
		return -1
	}
	return m.process.Cmd.ProcessState.ExitCode()
}

// Pid returns the process id, 0 if no process runs.
func (m *Member) Pid() int {
	m.mu.Lock()
	defer m.mu.Unlock()
	if !m.runningLocked() {
		return 0
	}
	return m.process.Cmd.Process.Pid
}

// Log returns the member's output since its last start.
func (m *Member) Log() ([]byte, error) {
	m.mu.Lock()
	l := m.process
	m.mu.Unlock()
	if l == nil {
		return nil, nil
	}
	return readFrom(m.LogPath, l.logStart)
}

// LogTail returns the last n lines of the log, for error messages; it never fails.
func (m *Member) LogTail(n int) string {
	b, err := os.ReadFile(m.LogPath)
	if err != nil {
		return err.Error()
	}
	lines := bytes.Split(bytes.TrimRight(b, "\n"), []byte("\n"))
	if len(lines) > n {
		lines = lines[len(lines)-n:]
	}
	return string(bytes.Join(lines, []byte("\n")))
}

// Host returns the address that the member listens on.
func (m *Member) Host() string { return m.host }

// Wipe removes the data directory of a member that does not run.
func (m *Member) Wipe() error {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.runningLocked() {
		return fmt.Errorf("proc: cannot remove the data of %s while it is running", m.Name)
	}
	return os.RemoveAll(m.DataDir)
}

func (m *Member) runningLocked() bool {
	if m.process == nil {
		return false
	}
	select {
	case <-m.process.exited:
		return false
	default:
		return true
	}
}

func (m *Member) signal(s syscall.Signal) (*process, error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if !m.runningLocked() {
		return nil, fmt.Errorf("%w: %s", ErrNotRunning, m.Name)
	}
	send := func(p *os.Process) error { return p.Signal(s) }
	if s == syscall.SIGTERM {
		send = platform.Terminate
	}
	if err := send(m.process.Cmd.Process); err != nil && !errors.Is(err, os.ErrProcessDone) {
		return nil, fmt.Errorf("proc: %v to %s: %w", s, m.Name, err)
	}
	return m.process, nil
}

// logContains reads the log from an offset on. The logs of tests are small, so reading it again at each poll
// is simpler than a reader that has to handle half a line.
func logContains(path string, offset int64, words string) (bool, error) {
	b, err := readFrom(path, offset)
	return bytes.Contains(b, []byte(words)), err
}

func readFrom(path string, offset int64) ([]byte, error) {
	b, err := os.ReadFile(path)
	if err != nil {
		return nil, err
	}
	return b[min(offset, int64(len(b))):], nil
}

func newMember(index int, o Options) (*Member, error) {
	client, err := FreePort()
	if err != nil {
		return nil, err
	}
	peer, err := FreePort()
	if err != nil {
		return nil, err
	}
	m := &Member{Name: fmt.Sprintf("n%d", index+1), host: "127.0.0.1", ports: [2]int{client, peer}, binary: o.Binary, syncDelay: o.SyncDelay}
	if o.Host != nil {
		m.host = o.Host(index)
	}
	m.spawn = func(start func() error) error { return start() }
	if o.Spawn != nil {
		m.spawn = func(start func() error) error { return o.Spawn(index, start) }
	}
	scheme := cmp.Or(o.Scheme, "http")
	m.ClientURL = fmt.Sprintf("%s://%s:%d", scheme, m.host, client)
	m.PeerURL = fmt.Sprintf("%s://%s:%d", scheme, m.host, peer)
	m.ListenPeerURL = m.PeerURL
	// The process runs in m.Dir, so a relative path in its flags would name another directory.
	if m.Dir, err = filepath.Abs(filepath.Join(o.Dir, m.Name)); err != nil {
		return nil, err
	}
	m.DataDir, m.LogPath = filepath.Join(m.Dir, "data"), filepath.Join(m.Dir, "log")
	return m, os.MkdirAll(m.Dir, 0o700)
}
