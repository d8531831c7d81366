//go:build linux

package agent

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"slices"
	"strings"
	"syscall"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"google.golang.org/grpc"
	"google.golang.org/grpc/backoff"
	"google.golang.org/grpc/credentials/insecure"
)

// process is a command that runs in the background, until the end of the attempt at most.
type process struct {
	cmd    *exec.Cmd
	output *os.File
	done   chan struct{}
}

func (t *trial) background(user uint32, line string) *process {
	output, err := os.CreateTemp("", "output")
	t.must(err)
	p := &process{cmd: command(context.Background(), user, line), output: output, done: make(chan struct{})}
	t.cleanup(func() { t.must(errors.Join(output.Close(), os.Remove(output.Name()))) })
	p.cmd.Stdout = output
	p.cmd.Stderr = output
	t.must(p.cmd.Start())
	go func() {
		_ = p.cmd.Wait() // the result is in ProcessState
		close(p.done)
	}()
	t.cleanup(func() { t.stop(p, syscall.SIGKILL) })
	return p
}

func (p *process) exited() bool {
	select {
	case <-p.done:
		return true
	default:
		return false
	}
}

// wait returns the exit code.
func (t *trial) wait(p *process) int {
	select {
	case <-p.done:
	case <-time.After(waitLimit):
		t.require(false, "waited %v for the exit of %s: %s", waitLimit, p.cmd, p.said())
	}
	return p.cmd.ProcessState.ExitCode()
}

func (t *trial) stop(p *process, signal syscall.Signal) int {
	_ = p.cmd.Process.Signal(signal) // the process may have exited
	return t.wait(p)
}

// warnings returns the output, without log lines of the level info.
func (p *process) warnings() string {
	text, _ := os.ReadFile(p.output.Name())
	lines := slices.DeleteFunc(strings.Split(string(text), "\n"), func(line string) bool { return strings.Contains(line, `"level":"info"`) })
	return strings.TrimSpace(strings.Join(lines, "\n"))
}

func (p *process) said() string { return tail(p.warnings()) }

// member is a server with a client. Its process is nil until the first start, and if systemd runs the member.
type member struct {
	*process
	name, dir string
	program   string
	port      int // for clients; the next port is for peers
	cluster   string
	flags     string
	kv        pb.KVClient
}

// newMembers returns a cluster with a member in each directory. The first member has etcd's default ports.
func (t *trial) newMembers(dirs ...string) (members []*member) {
	var peers []string
	for i, dir := range dirs {
		m := &member{name: fmt.Sprint("n", i+1), dir: dir, program: t.server, port: 2379 + 10*i}
		peers = append(peers, m.name+"="+url(m.port+1))
		members = append(members, m)
	}
	for _, m := range members {
		m.cluster = strings.Join(peers, ",")
	}
	return members
}

// membersOn returns a cluster with a member on each volume.
func (t *trial) membersOn(d drive, flags string) []*member {
	var dirs []string
	for _, v := range d {
		dirs = append(dirs, v.dir+"/data")
	}
	members := t.newMembers(dirs...)
	for _, m := range members {
		m.flags = flags
	}
	return members
}

func url(port int) string { return fmt.Sprint("http://127.0.0.1:", port) }

// identity returns the flags that restore and import share with the server.
func (m *member) identity() string {
	return fmt.Sprintf("--name=%s --data-dir=%s --initial-cluster=%s --initial-advertise-peer-urls=%s", m.name, m.dir, m.cluster, url(m.port+1))
}

// connect gives the member a new client, until the end of the attempt.
func (t *trial) connect(m *member) {
	const pause = 100 * time.Millisecond
	conn, err := grpc.NewClient(fmt.Sprint("passthrough:///127.0.0.1:", m.port),
		grpc.WithTransportCredentials(insecure.NewCredentials()),
		grpc.WithWriteBufferSize(mib), // saves system calls
		grpc.WithDefaultCallOptions(grpc.MaxCallRecvMsgSize(64*mib)),
		grpc.WithConnectParams(grpc.ConnectParams{Backoff: backoff.Config{BaseDelay: pause, MaxDelay: pause}, MinConnectTimeout: waitLimit}))
	t.must(err)
	t.cleanup(func() { conn.Close() })
	m.kv = pb.NewKVClient(conn)
}

// launch starts the member's process, as an unprivileged user.
func (t *trial) launch(m *member) {
	m.process = t.background(memberUser, fmt.Sprintf("%s %s --listen-peer-urls=%s --listen-client-urls=%s --advertise-client-urls=%[4]s %s",
		programs+m.program, m.identity(), url(m.port+1), url(m.port), m.flags))
	t.connect(m)
}

// start starts members, and waits until each member serves a linearizable read.
func (t *trial) start(members ...*member) {
	for _, m := range members {
		t.launch(m)
	}
	for _, m := range members {
		t.await(m.name+" to serve", func() error {
			for _, other := range members {
				t.must(other.running())
			}
			_, err := m.get(&pb.RangeRequest{Key: []byte("absent")})
			return m.explain(err)
		})
	}
}

// running returns an error if the member's process has exited.
func (m *member) running() error {
	if m.process != nil && m.exited() {
		return fmt.Errorf("%s has exited (%v): %s", m.name, m.cmd.ProcessState, m.said())
	}
	return nil
}

// explain adds the member's warnings to an error.
func (m *member) explain(err error) error {
	if err == nil || m.process == nil {
		return err
	}
	return fmt.Errorf("%w; %s logged: %s", err, m.name, m.said())
}

// requestLimit exceeds the servers' own timeout for a request.
const requestLimit = 15 * time.Second

func (m *member) get(request *pb.RangeRequest) (*pb.RangeResponse, error) {
	ctx, cancel := context.WithTimeout(context.Background(), requestLimit)
	defer cancel()
	return m.kv.Range(ctx, request)
}

// compact discards the member's whole history.
func (m *member) compact() error {
	now, err := m.get(&pb.RangeRequest{Key: []byte("absent")})
	if err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(context.Background(), requestLimit)
	defer cancel()
	_, err = m.kv.Compact(ctx, &pb.CompactionRequest{Revision: now.Header.Revision, Physical: true})
	if err != nil && strings.Contains(err.Error(), "has been compacted") {
		return nil
	}
	return err
}
