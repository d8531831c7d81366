package e2e

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/holdfast-db/holdfast/internal/testbed/proc"
)

// The test pastes each printed command in another directory, with a leftover variable that names another cluster.
func TestAdviceCarriesTheContext(t *testing.T) {
	t.Parallel()
	needsHoldfastCommands(t)
	url, home, leftover := startCluster(t, 1).Members[0].ClientURL, t.TempDir(), "ETCDCTL_ENDPOINTS="+proc.UnusedAddress(t)
	must(0, os.WriteFile(filepath.Join(home, "it's $prod.yaml"), []byte("endpoints:\n  - "+url+"\ntimeout: 1m\n"), 0o600))(t)
	shell := func(dir, script string, code int) string {
		j := startJob(t, dir, `ln -sf "$H" holdfast; PATH=$PWD:$PATH; `+script+"\ncode=$?; echo end; exit $code", false, leftover, "C=it's $prod.yaml")
		j.prints(t, "end\n")
		j.exits(t, code)
		return strings.TrimSuffix(j.out.String(), "\nend\n")
	}
	lastCommand := regexp.MustCompile(`.* (holdfast .*)$`)
	paste := func(output, want string) string {
		match := lastCommand.FindStringSubmatch(output)
		if match == nil || strings.Count(match[1], "--context") != 1 {
			t.Fatalf("want a command with one --context at the end of:\n%s", output)
		}
		output = shell(t.TempDir(), match[1], 0)
		if !strings.Contains(output, want) {
			t.Fatalf("%s printed %q, want %q", match[1], output, want)
		}
		return output
	}
	shell(home, `holdfast put /app/a kept --context "$C"`, 0)
	deletion := paste(shell(home, `unset ETCDCTL_ENDPOINTS; HOLDFAST_CONTEXT=$C holdfast del /app`, 1), "deleted 1")
	paste(deletion, "")
	paste(shell(home, `holdfast --context "$C" get /app`, 1), "kept")
	if got := shell(home, `unset ETCDCTL_ENDPOINTS; HOLDFAST_CONTEXT=$C holdfast lock job -- sh -c 'cd / && holdfast get /app/a'`, 0); !strings.Contains(got, "kept") {
		t.Errorf("a child in another directory printed %q", got)
	}
}

func TestStatusConnectsWithTheMembersSettings(t *testing.T) {
	t.Parallel()
	needsHoldfastCommands(t)
	url, dir, unused := startCluster(t, 1).Members[0].ClientURL, t.TempDir(), proc.UnusedAddress(t)
	must(0, os.WriteFile(filepath.Join(dir, "member.yaml"), []byte("advertise-client-urls: "+url+"\n"), 0o600))(t)
	must(0, os.WriteFile(filepath.Join(dir, "other.yaml"), []byte("endpoints: "+unused+"\n"), 0o600))(t)
	must(0, os.WriteFile(filepath.Join(dir, "moved.yaml"), []byte("advertise-client-urls: http://"+unused+"\n"), 0o600))(t)
	// The file overrides a leftover context. As with doctor, the variable for endpoints overrides the file.
	for file, variable := range map[string]string{"member.yaml": "HOLDFAST_CONTEXT=other.yaml", "moved.yaml": "ETCDCTL_ENDPOINTS=" + url} {
		j := startJob(t, dir, `exec "$H" status --timeout 1m --config-file `+file, false, variable)
		j.exits(t, 0)
		j.prints(t, "leader")
	}
}
