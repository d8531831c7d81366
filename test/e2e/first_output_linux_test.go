package e2e

import (
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"testing"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/holdfast-db/holdfast/internal/test/poll"
	"github.com/holdfast-db/holdfast/internal/testbed/proc"
)

// desk is a user's working directory, with the program in $PATH.
type desk struct {
	*testing.T
	dir string
	env []string
}

func newDesk(t *testing.T) desk {
	needsHoldfast(t)
	bin := t.TempDir()
	must(0, os.Symlink(serverBinary, filepath.Join(bin, "holdfast")))(t)
	return desk{t, t.TempDir(), []string{"PATH=" + bin + ":/usr/bin:/bin", "TMPDIR=" + t.TempDir(), "NO_COLOR=1"}}
}

// run returns all output of a script, which must have the given exit code.
func (d desk) run(script string, terminal bool, code int) string {
	d.Helper()
	j := startJob(d.T, d.dir, fmt.Sprintf("(%s\n); code=$?; echo '<end>'; exit $code", script), terminal, d.env...)
	j.exits(d.T, code)
	j.prints(d.T, "<end>")
	out, _, _ := strings.Cut(strings.ReplaceAll(j.out.String(), "\r\n", "\n"), "<end>")
	return out
}

// await returns the first group of a pattern, once a job has printed a match.
func (d desk) await(j *shellJob, pattern string) (group string) {
	d.Helper()
	poll.Within(d.T, poll.Limit, func() error {
		m := regexp.MustCompile(pattern).FindStringSubmatch(strings.ReplaceAll(j.out.String(), "\r\n", "\n"))
		if m == nil {
			return fmt.Errorf("%s doesn't print %q:\n%s", j.name, pattern, &j.out)
		}
		group = m[1]
		return nil
	})
	return group
}

// advised returns the indented lines of an output, which must have n such lines.
func (d desk) advised(out string, n int) []string {
	d.Helper()
	lines := regexp.MustCompile(`(?m)^  \S.*`).FindAllString(out, -1)
	if len(lines) != n {
		d.Fatalf("want %d command lines:\n%s", n, out)
	}
	return lines
}

func (d desk) contains(out string, texts ...string) {
	d.Helper()
	for _, text := range texts {
		if !strings.Contains(out, text) {
			d.Errorf("no %q in:\n%s", text, out)
		}
	}
}

func TestHintsDoTheJob(t *testing.T) {
	t.Parallel()
	bare := newDesk(t)
	address := startCluster(t, 1).Members[0].ClientURL
	c := connect(t, address)
	d := bare // an advised command must name the cluster itself
	d.env = append([]string{"HOLDFAST_ENDPOINTS=" + address}, bare.env...)
	const binary, first, second = "\x00\xff\n", "-a '\xff/", "$b */"
	const keys = `$'-a \'\xff/' '$b */'`
	for key, value := range map[string]string{first: binary, second: binary, first + "x": "1", first + "gone": "1", second + "x": "2", second + "new": binary} {
		must(c.Put(patient(t), key, value))(t)
	}

	revision := must(c.Get(patient(t), "any"))(t).Header.Revision
	lines := d.advised(d.run("holdfast kv diff -- "+keys, false, 64), 2)
	bare.run(lines[0], false, 0)
	d.contains(bare.run(lines[1], true, 0), "- 1\n", "+ 2\n", "1 addition, 1 change, 1 deletion")
	if now := must(c.Put(patient(t), second, binary+"\n"))(t).Header.Revision; now != revision+1 {
		t.Errorf("a comparison has written: revision %d follows %d", now, revision)
	}
	bare.run(lines[0], false, 1)
	d.contains(d.run("holdfast get --prefix '$b */' --count-only -w fields | tail -n 1", false, 0), `"Count" : 3`)
	d.run("holdfast kv export '$b */' | holdfast kv import - --prefix /new/", false, 0)
	d.contains(d.run("holdfast get /new/new --raw", false, 0), binary)

	must(0, os.WriteFile(filepath.Join(d.dir, "my file"), []byte(binary), 0o600))(t)
	bare.run(d.advised(d.run(`holdfast put --ttl 1h --if-revision 0 -- "-k '" '@my file'`, true, 0), 1)[0], true, 0)
	stored := must(c.Get(patient(t), "-k '"))(t).Kvs[0]
	if string(stored.Value) != binary || stored.Lease == 0 {
		t.Errorf("the advised put has stored %v", stored)
	}

	must(c.Put(patient(t), "also", "v", clientv3.WithLease(clientv3.LeaseID(stored.Lease))))(t)
	id := strconv.FormatInt(stored.Lease, 16)
	d.contains(d.run("holdfast lease list | grep "+id+"; holdfast lease list", true, 0), id+"\n", "s of 3600s left, 2 keys\n", "s of 3600s left, 0 keys\n")
	d.contains(d.run("holdfast get /new/new /new/x", true, 0), "from /new/new up to, but not including, /new/x")
	d.contains(d.run("holdfast get z a", true, 1), "from z up to")
	quiet := d.run("holdfast get /new/new /new/x; holdfast put k '@my file'; holdfast lease list", false, 0) + d.run("holdfast put k @ann; holdfast lease list -o json", true, 0)
	if strings.Contains(quiet, "Note") || strings.Contains(quiet, "left") {
		t.Errorf("a script, or a value that names no file, has got more output:\n%s", quiet)
	}
}

func TestServerGreetsOnlyAtTerminal(t *testing.T) {
	t.Parallel()
	d := newDesk(t)
	address := "http://" + proc.UnusedAddress(t)
	serve := fmt.Sprintf("exec holdfast --listen-client-urls %s --advertise-client-urls %[1]s --listen-peer-urls http://%s", address, proc.UnusedAddress(t))
	stop := func(j *shellJob) {
		must(0, j.cmd.Process.Signal(os.Interrupt))(t)
		j.exits(t, 0)
	}
	for _, want := range []string{"put greeting hello", "status"} { // the second start has data
		j := startJob(t, d.dir, serve, true, d.env...)
		next := d.await(j, `(?s)ready to serve client requests.*\nHoldfast serves clients at `+address+` [^\n]*\n[^\n]*\n([^\n]+)\n`)
		d.contains(next, want)
		d.run(next, false, 0)
		stop(j)
	}

	// A write to the terminal would stop this job with SIGTTOU.
	background := d.run("set -m; stty tostop; "+serve+` --log-outputs member.log &
until grep -qs 'ready to serve client requests' member.log; do sleep 0.1; done; kill -INT $!; wait $!`, true, 0)
	if strings.Contains(background, "Holdfast serves") {
		t.Errorf("a background job has printed the greeting:\n%s", background)
	}

	j := startJob(t, d.dir, serve, false, d.env...)
	j.prints(t, "ready to serve client requests")
	for accept, want := range map[string]string{"*/*": "404 page not found\n", "text/html,*/*;q=0.8": "  holdfast console --endpoints " + address + "\n"} {
		request := must(http.NewRequestWithContext(patient(t), http.MethodGet, address+"/", nil))(t)
		request.Header.Set("Accept", accept)
		resp := must(http.DefaultClient.Do(request))(t)
		body := string(must(io.ReadAll(resp.Body))(t))
		resp.Body.Close()
		if resp.StatusCode != http.StatusNotFound || !strings.HasSuffix(body, want) {
			t.Errorf("Accept: %s: got %d %q", accept, resp.StatusCode, body)
		}
	}
	stop(j)
	j.prints(t, `"msg":"stopping"`)
	if strings.Contains(j.out.String(), "Holdfast serves") {
		t.Errorf("a pipe has got the greeting:\n%s", &j.out)
	}
}

func TestLocalRestartsKilledMember(t *testing.T) {
	port := rowOfPorts(t, 22) // before Parallel, so that no other test takes a port from the row
	t.Parallel()
	d := newDesk(t)
	began := time.Now()
	j := startJob(t, d.dir, fmt.Sprint("exec holdfast local --port ", port), true, d.env...)
	before := d.await(j, `(?s)^(.*)The cluster is ready`)
	if time.Since(began) < 10*time.Second && strings.Contains(before, "info") { // a slower start shows its records
		t.Errorf("records precede the summary:\n%s", before)
	}
	d.run(d.await(j, `Try:\n(.* put .*)\n`), false, 0)
	pid := d.await(j, `n2  \S+  pid (\d+)\n`)
	for round := range 2 {
		d.run("kill -9 "+pid, false, 0)
		restart := d.await(j, fmt.Sprintf(`(?s)(?:To start n2 again: .*?){%d}To start n2 again: ([^\n]+)\n`, round))
		d.run(restart, false, 0)
		pid = d.await(j, fmt.Sprintf(`(?s)(?:n2 starts again.*?){%d}n2 starts again, with pid (\d+)\n`, round))
		d.run(fmt.Sprintf("until holdfast get greeting --endpoints 127.0.0.1:%d; do sleep 0.1; done", port+10), false, 0)
	}
	must(j.keyboard.WriteString("\x03"))(t)
	j.exits(t, 0)
	if exec.Command("bash", "-c", "kill -0 "+pid).Run() == nil {
		t.Error("the restarted member has outlived the command")
	}
}

func TestLocalShowsWhyItsStartFailed(t *testing.T) {
	port := rowOfPorts(t, 2)
	t.Parallel()
	d := newDesk(t)
	d.contains(d.run(fmt.Sprint("holdfast local --nodes 1 --port ", port, " -- --nonsense"), true, 1), "not defined: -nonsense")
}

// rowOfPorts returns the first of n consecutive free ports.
func rowOfPorts(t *testing.T, n int) (first int) {
	for last := 0; first == 0 || last < first+n-1; {
		port := must(proc.FreePort())(t)
		if port != last+1 {
			first = port
		}
		last = port
	}
	return first
}
