package patroni

import (
	"crypto/rand"
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/holdfast-db/holdfast/internal/base/platform"
	"github.com/holdfast-db/holdfast/internal/test/poll"
	"github.com/holdfast-db/holdfast/internal/testbed/proc"
)

// configuration leaves ttl, loop_wait and retry_timeout at their defaults of 30, 10 and 10 seconds. Replication is
// synchronous, because PostgreSQL may otherwise lose acknowledged rows in a failover.
const configuration = `
scope: main
name: $NAME
etcd3: {$STORE}
restapi: {listen: "$API", connect_address: "$API"}
watchdog: {mode: "off"}
bootstrap:
  initdb: [data-checksums, no-sync]
  dcs:
    synchronous_mode: true
    postgresql: {use_pg_rewind: true}
postgresql:
  listen: $SQL
  connect_address: $SQL
  bin_dir: $BIN
  data_dir: $HOME/$NAME
  pgpass: $HOME/$NAME.pgpass
  pg_hba: [local all all trust, host all all 127.0.0.1/32 scram-sha-256, host replication all 127.0.0.1/32 scram-sha-256]
  parameters: {unix_socket_directories: $HOME, shared_buffers: 16MB}
  basebackup: {checkpoint: fast}
  authentication:
    superuser: {username: postgres, password: $PASSWORD}
    replication: {username: replicator, password: $PASSWORD}
`

var sqlPassword = "p" + rand.Text()

// node is one Patroni with its PostgreSQL server.
type node struct {
	t       *testing.T
	home    home
	name    string
	api     string // host:port of Patroni's REST API
	socket  string // of PostgreSQL
	log     proc.Output
	patroni *proc.Process // nil while the node is down
	lease   int64         // of the running Patroni; 0 until database.verify has seen it
}

// newNode writes the node's configuration, with store as the section etcd3.
func newNode(t *testing.T, h home, name, store string) *node {
	sql := proc.UnusedAddress(t)
	_, port, _ := strings.Cut(sql, ":")
	n := &node{t: t, home: h, name: name, api: proc.UnusedAddress(t), socket: filepath.Join(h.dir, ".s.PGSQL."+port)}
	values := map[string]string{
		"NAME": name, "STORE": store, "API": n.api, "SQL": sql, "BIN": postgresBin, "HOME": h.dir, "PASSWORD": sqlPassword,
	}
	text := os.Expand(configuration, func(name string) string { return values[name] })
	check(t, os.WriteFile(filepath.Join(h.dir, name+".yml"), []byte(text), 0o644))
	t.Cleanup(func() {
		n.kill()
		if t.Failed() || *showLogs {
			t.Logf("--- %s\n%s", name, n.log.String())
		}
	})
	return n
}

// command prepares Python with the modules of the node's Patroni. -S hides the machine's own modules.
func (n *node) command(args ...string) *exec.Cmd {
	cmd := exec.Command(python, append([]string{"-S"}, args...)...)
	cmd.Dir = n.home.dir
	cmd.Env = []string{"PATH=/usr/bin:/bin", "HOME=" + n.home.dir, "PYTHONPATH=" + n.home.modules}
	cmd.Stdout = &n.log
	cmd.Stderr = &n.log
	cmd.WaitDelay = time.Second                                 // PostgreSQL inherits the output
	cmd.SysProcAttr = platform.ChildAttributes(syscall.SIGTERM) // Patroni then stops PostgreSQL
	cmd.SysProcAttr.Credential = n.home.owner
	return cmd
}

func (n *node) patronictl(args ...string) {
	n.t.Helper()
	cmd := n.command(append([]string{"-c", "from patroni.ctl import ctl; ctl()", "-c", n.name + ".yml"}, args...)...)
	check(n.t, cmd.Run())
}

func (n *node) start() {
	cmd := n.command("-m", "patroni", n.name+".yml")
	check(n.t, cmd.Start())
	n.patroni = proc.Watch(cmd)
	n.lease = 0
}

// kill ends Patroni and PostgreSQL as a crash of their machine would: the leader key stays until its lease expires.
func (n *node) kill() {
	if n.patroni == nil {
		return
	}
	_ = syscall.Kill(-n.patroni.Cmd.Process.Pid, syscall.SIGKILL) // fails if Patroni has exited
	pidFile := filepath.Join(n.home.dir, n.name, "postmaster.pid")
	text, _ := os.ReadFile(pidFile)
	line, _, _ := strings.Cut(string(text), "\n")
	pid, _ := strconv.Atoi(line)
	// SIGQUIT writes no checkpoint, but unlike SIGKILL it ends the server's children, and frees the shared memory.
	if pid > 0 && syscall.Kill(pid, syscall.SIGQUIT) == nil {
		poll.Until(n.t, "the exit of PostgreSQL", func() bool {
			_, err := os.Stat(pidFile)
			return err != nil
		})
	}
	_ = n.patroni.Wait()
	n.patroni = nil
}

func (n *node) query(sql string) ([]string, error) {
	s, err := connect(n.socket)
	if err != nil {
		return nil, err
	}
	defer s.conn.Close()
	return s.query(sql)
}

// await waits until a query returns only the row want.
func (n *node) await(sql, want string) {
	n.t.Helper()
	eventually(n.t, func() error {
		rows, err := n.query(sql)
		if len(rows) != 1 || rows[0] != want {
			return fmt.Errorf("%s: %s: got %q (error: %v), want %q", n.name, sql, rows, err, want)
		}
		return nil
	})
}

// call sends a request to Patroni's REST API.
func (n *node) call(method, path, body string) error {
	request, err := http.NewRequestWithContext(patient(n.t), method, "http://"+n.api+path, strings.NewReader(body))
	if err != nil {
		return err
	}
	response, err := http.DefaultClient.Do(request)
	if err != nil {
		return err
	}
	defer response.Body.Close()
	text, err := io.ReadAll(response.Body)
	if response.StatusCode != http.StatusOK {
		return fmt.Errorf("%s: %s %s: %s: %s", n.name, method, path, response.Status, text)
	}
	return err
}
