package proc

import (
	"context"
	"errors"
	"fmt"
	"os"
	"strings"
	"sync"
	"time"
)

// Options describe a cluster.
type Options struct {
	Binary  string   // path of a server that takes etcd's flags
	Members int      // 1 and more
	Dir     string   // where the members keep data and logs; must exist
	Args    []string // flags for every member, after its own
	Env     []string // NAME=value, besides PATH and HOME
	// Scheme is the scheme of all URLs, "" for http. With "https", Args need flags for certificates; their files may be
	// named from the member's folder on, which is its working directory.
	Scheme string
	// PeerURL returns the URL that a member advertises to its peers, if that is a proxy's and not the one that it
	// listens on; nil if they are the same.
	PeerURL func(listenURL string) (string, error)
	// Host returns the address that a member listens on, by its index; nil for 127.0.0.1.
	Host func(member int) string
	// Spawn calls start, which starts a member's process, on a thread in another namespace; nil to start it in that of
	// this process. The new process inherits the thread's namespaces, and dies with the thread.
	Spawn func(member int, start func() error) error
	// SyncDelay slows the fsync and fdatasync calls of the members. It works for any server, but needs strace.
	SyncDelay SyncDelay
	// Prepare is called with the members once their folders are there, before any of them starts; nil for nothing.
	Prepare func([]*Member)
}

// Cluster is a set of members.
type Cluster struct {
	Members []*Member

	options Options
}

// New prepares a cluster (ports, folders, flags) and starts nothing.
func New(o Options) (*Cluster, error) {
	if o.Members < 1 {
		return nil, fmt.Errorf("proc: a cluster needs at least 1 member, got %d", o.Members)
	}
	c := &Cluster{options: o}
	var initial []string
	for i := range o.Members {
		m, err := newMember(i, o)
		if err != nil {
			return nil, err
		}
		if o.PeerURL != nil {
			if m.PeerURL, err = o.PeerURL(m.ListenPeerURL); err != nil {
				return nil, err
			}
		}
		c.Members = append(c.Members, m)
		initial = append(initial, m.Name+"="+m.PeerURL)
	}
	for _, m := range c.Members {
		m.args = append(memberArgs(m, strings.Join(initial, ",")), o.Args...)
		m.env = append(baseEnv(), o.Env...)
	}
	if o.Prepare != nil {
		o.Prepare(c.Members)
	}
	return c, nil
}

// Join prepares one more member, which the caller adds to the running cluster and then starts. It joins the members
// that Members lists by then.
func (c *Cluster) Join() (*Member, error) {
	m, err := newMember(len(c.Members), c.options)
	if err != nil {
		return nil, err
	}
	c.Members = append(c.Members, m)
	var initial []string
	for _, other := range c.Members {
		initial = append(initial, other.Name+"="+other.PeerURL)
	}
	m.args = append(memberArgs(m, strings.Join(initial, ",")), c.options.Args...)
	m.args = append(m.args, "--initial-cluster-state=existing")
	m.env = append(baseEnv(), c.options.Env...)
	return m, nil
}

// Start prepares a cluster, starts all members at once and waits until each serves.
func Start(ctx context.Context, o Options) (*Cluster, error) {
	c, err := New(o)
	if err != nil {
		return nil, err
	}
	for _, m := range c.Members {
		if err := m.Start(); err != nil {
			return nil, errors.Join(err, c.KillAll())
		}
	}
	if err := c.WaitReady(ctx); err != nil {
		return nil, errors.Join(err, c.KillAll())
	}
	return c, nil
}

// WaitReady waits until every member that runs has printed its ready line.
func (c *Cluster) WaitReady(ctx context.Context) error {
	for _, m := range c.Members {
		if !m.Running() {
			continue
		}
		if err := m.WaitReady(ctx); err != nil {
			return err
		}
	}
	return nil
}

// StartAll starts the members that are down, without waiting.
func (c *Cluster) StartAll() error {
	for _, m := range c.Members {
		if m.Running() {
			continue
		}
		if err := m.Start(); err != nil {
			return err
		}
	}
	return nil
}

// KillAll sends SIGKILL to all members that run, at the same moment as far as the scheduler allows, and returns
// when they are gone.
func (c *Cluster) KillAll() error {
	return c.each(func(m *Member) error { return m.Kill() })
}

// Stop stops all members at once; see Member.Stop.
func (c *Cluster) Stop(grace time.Duration) error {
	return c.each(func(m *Member) error { return m.Stop(grace) })
}

// ReleasePorts gives the members' ports back to FreePort. No member may run or be started afterwards.
func (c *Cluster) ReleasePorts() {
	for _, m := range c.Members {
		for _, port := range m.ports {
			ReleasePort(port)
		}
	}
}

// Endpoints returns the client URLs of all members, in order.
func (c *Cluster) Endpoints() []string {
	var urls []string
	for _, m := range c.Members {
		urls = append(urls, m.ClientURL)
	}
	return urls
}

// LogTails returns the end of every member's log, to report a failure.
func (c *Cluster) LogTails(lines int) string {
	var b strings.Builder
	for _, m := range c.Members {
		fmt.Fprintf(&b, "--- %s (%s), started %d times, last %d lines of %s\n%s\n",
			m.Name, m.ClientURL, m.starts, lines, m.LogPath, m.LogTail(lines))
	}
	return b.String()
}

func (c *Cluster) each(f func(*Member) error) error {
	errs := make([]error, len(c.Members))
	var wg sync.WaitGroup
	for i, m := range c.Members {
		if !m.Running() {
			continue
		}
		wg.Go(func() { errs[i] = f(m) })
	}
	wg.Wait()
	for i, err := range errs {
		if errors.Is(err, ErrNotRunning) { // it ended just before the signal
			errs[i] = nil
		}
	}
	return errors.Join(errs...)
}

func memberArgs(m *Member, initial string) []string {
	return []string{
		"--name=" + m.Name,
		"--data-dir=" + m.DataDir,
		"--listen-client-urls=" + m.ClientURL,
		"--advertise-client-urls=" + m.ClientURL,
		"--listen-peer-urls=" + m.ListenPeerURL,
		"--initial-advertise-peer-urls=" + m.PeerURL,
		"--initial-cluster=" + initial,
		"--initial-cluster-state=new",
		"--initial-cluster-token=proc",
	}
}

// baseEnv returns only PATH and HOME, so that the caller's ETCD_ and HOLDFAST_ variables don't reach the servers.
func baseEnv() []string {
	return []string{"PATH=" + os.Getenv("PATH"), "HOME=" + os.Getenv("HOME")}
}
