package scripts

import (
	"bytes"
	"io"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"time"

	"github.com/holdfast-db/holdfast/internal/testbed/proc"
)

// session is a script with its descendants. They have their own session in the sense of setsid(2), which identifies
// them in any process group, and after their parents have exited.
type session struct {
	leader         int         // the process ID of the script, and the ID of the session
	exit           chan string // receives the exit code, or the fatal signal
	stdout, stderr proc.Output
	streams        []*os.File // this process's ends of standard output and standard error
	copies         sync.WaitGroup
}

// startSession runs a script with bash. With a terminal, standard input and standard error are the controlling terminal.
// Standard output is a second terminal, so that the streams stay apart.
func startSession(script, dir string, env []string, terminal bool) (*session, error) {
	s := &session{exit: make(chan string, 1)}
	open := os.Pipe
	if terminal {
		open = openTerminal
	}
	var files []*os.File
	for _, output := range []*proc.Output{&s.stdout, &s.stderr} {
		ours, theirs, err := open()
		if err != nil {
			return nil, err
		}
		defer theirs.Close()
		files = append(files, theirs)
		s.streams = append(s.streams, ours)
		s.copies.Go(func() { _, _ = io.Copy(output, ours) }) // a terminal ends with an error
	}
	cmd := exec.Command("bash", "-c", script)
	cmd.Dir, cmd.Env = dir, env
	cmd.Stdout, cmd.Stderr = files[0], files[1]
	if terminal {
		cmd.Stdin = files[1]
	}
	if err := startLeader(cmd, terminal); err != nil {
		return nil, err
	}
	s.leader = cmd.Process.Pid
	go func() {
		_ = cmd.Wait() // the state has the result
		s.exit <- strings.TrimPrefix(cmd.ProcessState.String(), "exit status ")
	}()
	return s, nil
}

// press types at the controlling terminal.
func (s *session) press(keys string) { _, _ = s.streams[1].WriteString(keys) } // the script may have exited

func (s *session) signalLeader(signal syscall.Signal) { s.signal(s.leader, signal) }

// signal signals a process, if that process still belongs to the session.
func (s *session) signal(pid int, signal syscall.Signal) {
	p, err := os.FindProcess(pid)
	if err != nil {
		return
	}
	defer p.Release()
	if sessionOf(pid) == s.leader {
		_ = p.Signal(signal) // the process may have exited
	}
}

// processes returns the names of the session's live processes by ID, and whether any thread runs or waits for a disk.
func (s *session) processes() (names map[int]string, busy bool) {
	names = map[int]string{}
	entries, _ := os.ReadDir("/proc")
	for _, entry := range entries {
		pid, err := strconv.Atoi(entry.Name())
		if err != nil || sessionOf(pid) != s.leader {
			continue
		}
		threads, _ := filepath.Glob("/proc/" + entry.Name() + "/task/*/stat")
		for _, thread := range threads {
			stat, _ := os.ReadFile(thread) // "ID (NAME) STATE ...", or nothing if the thread has exited
			_, rest, _ := bytes.Cut(stat, []byte("("))
			name, state, found := bytes.Cut(rest, []byte(") "))
			if found && state[0] != 'Z' {
				names[pid] = string(name)
				busy = busy || state[0] == 'R' || state[0] == 'D'
			}
		}
	}
	return names, busy
}

func (s *session) survivors() (names []string, busy bool) {
	byID, busy := s.processes()
	return slices.Sorted(maps.Values(byID)), busy
}

// close kills the remaining processes, and completes the output.
func (s *session) close() {
	deadline := time.Now().Add(hangLimit)
	for ; time.Now().Before(deadline); time.Sleep(pollInterval) {
		remaining, _ := s.processes()
		if len(remaining) == 0 {
			break
		}
		for pid := range remaining {
			s.signal(pid, syscall.SIGKILL)
		}
	}
	for _, stream := range s.streams {
		_ = stream.SetReadDeadline(deadline) // in case a process has left the session
		defer stream.Close()
	}
	s.copies.Wait()
}
