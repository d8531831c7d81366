package patroni

import (
	"path/filepath"
	"strings"
	"time"

	"github.com/holdfast-db/holdfast/internal/testbed/proc"
)

// migration is one use of holdfast migrate, in either direction.
type migration struct {
	*store
	dir     string // of holdfast migrate
	server  string // the new cluster's program
	dataDir string // the name of the new data directories, and the new cluster's token
}

func (s *store) prepareMigration() migration {
	s.t.Helper()
	m := migration{s, s.t.TempDir(), s.holdfast, "holdfast"}
	m.prepare(s.holdfast, "import")
	return m
}

func (s *store) prepareReturn() migration {
	s.t.Helper()
	m := migration{s, s.t.TempDir(), s.program("etcd"), "etcd-again"}
	m.prepare(s.program("etcdutl"), "snapshot", "restore")
	return m
}

// prepare fences the old cluster, and creates the new data directories with a command.
func (m migration) prepare(program string, args ...string) {
	m.t.Helper()
	m.step("prepare")
	args = append(args, filepath.Join(m.dir, "snapshot.db"))
	for _, member := range m.Members {
		m.run(program, append(args, m.identity(member)...)...)
	}
}

// finish replaces the old cluster, and leaves the store without any member for delay.
func (m migration) finish(delay time.Duration) {
	m.t.Helper()
	m.step("confirm")
	began := time.Now()
	check(m.t, m.KillAll())
	time.Sleep(delay)
	for _, member := range m.Members {
		member.SetBinary(m.server)
		member.SetExtra(m.identity(member)...)
	}
	m.StartAllForTest(m.t)
	m.t.Logf("%s the switch took %v", time.Now().Format(time.TimeOnly), time.Since(began).Round(100*time.Millisecond))
	m.step("finish", "--users-unchanged")
}

func (m migration) step(name string, flags ...string) {
	m.t.Helper()
	args := []string{"migrate", name, m.dir, "--endpoints=" + strings.Join(m.Endpoints(), ","), "--dial-timeout=1m", "--command-timeout=1m"}
	if m.auth {
		args = append(args, "--user=root:"+password)
	}
	m.run(m.holdfast, append(args, flags...)...)
}

// identity returns the flags that a member's new data directory and new process share.
func (m migration) identity(member *proc.Member) []string {
	var cluster []string
	for _, other := range m.Members {
		cluster = append(cluster, other.Name+"="+other.PeerURL)
	}
	return []string{
		"--name=" + member.Name, "--data-dir=" + filepath.Join(member.Dir, m.dataDir), "--initial-cluster-token=" + m.dataDir,
		"--initial-cluster=" + strings.Join(cluster, ","), "--initial-advertise-peer-urls=" + member.PeerURL,
	}
}
