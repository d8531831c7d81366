package setup

import (
	"archive/tar"
	"crypto/x509"
	"errors"
	"io"
	"io/fs"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/holdfast-db/holdfast/internal/base/pki"
	"github.com/holdfast-db/holdfast/server/options"
)

// workstation is a cluster's folder, with a clock that the test sets.
type workstation struct {
	*testing.T
	dir string
	now time.Time
}

var founders = []string{"n1=10.0.0.1", "n2=10.0.0.2", "n3=10.0.0.3"}

func newWorkstation(t *testing.T) *workstation {
	return &workstation{t, filepath.Join(t.TempDir(), "prod"), time.Now()}
}

// founded returns the folder of a cluster whose first data has been used.
func founded(t *testing.T) *workstation {
	w := newWorkstation(t)
	w.init(initFlags{}, founders...)
	w.remove(permitDir)
	return w
}

func (w *workstation) must(err error) {
	w.Helper()
	if err != nil {
		w.Fatal(err)
	}
}

func (w *workstation) path(name string) string { return filepath.Join(w.dir, name) }
func (w *workstation) remove(name string)      { w.must(os.RemoveAll(w.path(name))) }

func (w *workstation) write(name, text string) {
	w.must(os.MkdirAll(filepath.Dir(w.path(name)), 0o700))
	w.must(os.WriteFile(w.path(name), []byte(text), 0o600))
}

func (w *workstation) read(name string) string {
	w.Helper()
	content, err := os.ReadFile(w.path(name))
	w.must(err)
	return string(content)
}

func (w *workstation) edit(from, to string) {
	w.write(descriptionFile, strings.Replace(w.read(descriptionFile), from, to, 1))
}

func (w *workstation) cert(name string) *x509.Certificate {
	w.Helper()
	cert, err := pki.LoadCertificate(w.path(name))
	w.must(err)
	return cert
}

// init returns the command's output.
func (w *workstation) init(f initFlags, members ...string) string {
	w.Helper()
	r, err := f.run(w.dir, members, w.now)
	w.must(err)
	return r.text()
}

// refuse requires an error, and an unchanged folder.
func (w *workstation) refuse(want string, f initFlags, members ...string) {
	w.Helper()
	before := w.files()
	if _, err := f.run(w.dir, members, w.now); err == nil || !strings.Contains(err.Error(), want) {
		w.Errorf("got %v, want %q", err, want)
	}
	if !maps.Equal(before, w.files()) {
		w.Errorf("the refusal %q has changed the folder", want)
	}
}

func (w *workstation) files() map[string]string {
	files := map[string]string{}
	w.must(fs.WalkDir(os.DirFS(w.dir), ".", func(name string, entry fs.DirEntry, err error) error {
		if err == nil && !entry.IsDir() {
			files[name] = w.read(name)
		}
		return err
	}))
	return files
}

// revoked reports whether n1's revocation list has a certificate.
func (w *workstation) revoked(cert *x509.Certificate) bool {
	list, err := x509.ParseRevocationList([]byte(w.read("members/n1/revoked.crl")))
	w.must(err)
	w.must(list.CheckSignatureFrom(w.cert("ca/ca.crt")))
	return slices.ContainsFunc(list.RevokedCertificateEntries, func(e x509.RevocationListEntry) bool { return e.SerialNumber.Cmp(cert.SerialNumber) == 0 })
}

// says requires the texts in their order. A text that begins with ! must be absent.
func (w *workstation) says(output string, texts ...string) {
	w.Helper()
	rest := output
	for _, text := range texts {
		var found bool
		if absent, negated := strings.CutPrefix(text, "!"); negated {
			found = !strings.Contains(output, absent)
		} else {
			_, rest, found = strings.Cut(rest, text)
		}
		if !found {
			w.Fatalf("want %q in:\n%s", text, output)
		}
	}
}

func TestRepeatedRunChangesNothing(t *testing.T) {
	w := founded(t)
	before := w.files()
	w.now = w.now.Add(time.Hour)
	for _, output := range []string{w.init(initFlags{}), w.init(initFlags{}, founders...), w.init(initFlags{fresh: true})} {
		if output != "nothing changed\n" || !maps.Equal(before, w.files()) {
			t.Errorf("the run has changed the folder, and printed %q", output)
		}
	}
	w.refuse("differs from the arguments", initFlags{}, "n1=10.0.0.1")
}

func TestMachineGetsOnlyItsOwnKeys(t *testing.T) {
	w := founded(t)
	w.write("shared/jwt.key", "secret")
	w.says(w.init(initFlags{}), "changed the settings of n1, n2, n3", "tar -x", "systemctl restart")
	var listing []string
	for r := tar.NewReader(strings.NewReader(w.read("members/n2.tar"))); ; {
		header, err := r.Next()
		if err == io.EOF {
			break
		}
		w.must(err)
		content, err := io.ReadAll(r)
		w.must(err)
		if string(content) != w.read("members/n2/"+header.Name) {
			t.Errorf("%s differs in the archive", header.Name)
		}
		listing = append(listing, header.Name+" "+header.Uname+" "+header.FileInfo().Mode().String())
	}
	want := []string{"ca.crt root -rw-r--r--", "revoked.crl root -rw-r--r--", "server.key holdfast -rw-------", "server.crt root -rw-r--r--",
		"peer.key holdfast -rw-------", "peer.crt root -rw-r--r--", "holdfast.yaml root -rw-r--r--", "jwt.key holdfast -rw-------"}
	if !slices.Equal(listing, want) {
		t.Errorf("the archive has %q", listing)
	}
	owners := map[string]string{}
	for name, content := range w.files() {
		if strings.HasSuffix(name, ".key") && content != "secret" {
			if other, shared := owners[content]; shared {
				t.Errorf("%s and %s are the same key", name, other)
			}
			owners[content] = name
		}
	}
}

func TestChangesOfMembers(t *testing.T) {
	w := founded(t)
	ca, n2, n3 := w.read("ca/ca.key"), w.cert("members/n2/peer.crt"), w.cert("members/n3/peer.crt")
	w.says(w.init(initFlags{renew: true}), "issued new certificates to admin, backup, n1, n2, n3", "!restart holdfast ", "!revoked")
	renewed := w.cert("members/n3/server.crt")

	w.edit("10.0.0.3", "10.0.0.7\n  n4: 10.0.0.4")
	w.refuse("n3 must be back before n4", initFlags{})
	w.edit("\n  n4: 10.0.0.4", "")
	w.says(w.init(initFlags{}), "moved n3", "root@10.0.0.3 systemctl disable", "tar -x", "member replace n3", "root@10.0.0.7 systemctl enable", "!bootstrap")
	if !w.revoked(n3) || !w.revoked(renewed) || w.revoked(n2) || w.revoked(w.cert("members/n3/peer.crt")) {
		t.Error("the list must have all certificates of n3's old machine, and no others")
	}

	w.edit("n2: 10.0.0.2", "n4: 10.0.0.4\n  n5: 10.0.0.5")
	w.refuse("a cluster of 2 can't add 2", initFlags{})
	w.edit("n4: ", "n2: 10.0.0.2\n  n4: ")
	w.says(w.init(initFlags{}), "tar -x", "member add n4", "member add n5", "root@10.0.0.4 systemctl enable", "!bootstrap", "!systemctl restart")
	w.edit("  n2: 10.0.0.2\n", "")
	w.says(w.init(initFlags{}), "member remove n2", "tar -x")
	if !w.revoked(n2) || !w.revoked(n3) || exists(w.path("members/n2")) || exists(w.path("members/n2.tar")) {
		t.Error("n2 must be revoked and lose its files, and n3's old machine must stay revoked")
	}

	w.edit("10.0.0.4\n  n5: 10.0.0.5", "10.0.1.4\n  n5: 10.0.1.5")
	w.refuse("one at a time", initFlags{})
	w.says(w.init(initFlags{revoke: []string{"n4", "n5"}}), "moved n4", "moved n5")
	if exists(w.path(permitDir)) || w.read("ca/ca.key") != ca {
		t.Error("a later run has written first data, or replaced the CA")
	}
}

// A removal precedes a move, so the remaining member alone is no quorum.
func TestMoveTogetherWithARemoval(t *testing.T) {
	w := founded(t)
	w.edit("  n2: 10.0.0.2\n  n3: 10.0.0.3", "  n3: 10.0.0.7")
	w.says(w.init(initFlags{}), "member remove n2", "member update n3", "root@10.0.0.3 systemctl disable", "Copy the data of n3", "!member replace")
}

func TestMoveTogetherWithALostMachine(t *testing.T) {
	lost := initFlags{revoke: []string{"n2"}}
	three := founded(t)
	three.edit("10.0.0.2\n  n3: 10.0.0.3", "10.0.0.6\n  n3: 10.0.0.7")
	three.refuse("no quorum while n3 moves", lost)

	five := newWorkstation(t)
	five.init(initFlags{}, slices.Concat(founders, []string{"n4=10.0.0.4", "n5=10.0.0.5"})...)
	five.remove(permitDir)
	five.edit("10.0.0.2\n  n3: 10.0.0.3", "10.0.0.6\n  n3: 10.0.0.7")
	five.says(five.init(lost), "member replace n2", "member replace n3")
}

// TestPastedSteps runs the first printed step in a shell, with programs that only log their arguments.
func TestPastedSteps(t *testing.T) {
	const ssh = `ssh() { shift; echo "$*"; }; `
	for _, c := range []struct {
		members        []string
		from, to, want string
	}{
		{founders, "  n2: 10.0.0.2\n", "", "systemctl disable --now holdfast && holdfast recover --set-aside '/srv/my data'\n"},
		{founders[:1], "10.0.0.1", "10.0.0.7", "systemctl disable --now holdfast\n"},
	} {
		w := newWorkstation(t)
		w.init(initFlags{}, c.members...)
		w.remove(permitDir)
		w.edit("settings:\n", "settings:\n  data-dir: /srv/my data\n")
		w.init(initFlags{})
		w.edit(c.from, c.to)
		r, err := new(initFlags).run(w.dir, nil, w.now)
		w.must(err)
		w.says(r.text(), "!/var/lib/holdfast")
		step := strings.Join(r.Next[0].Commands, "\n")
		for cluster, want := range map[string]string{"true": c.want, "false": ""} {
			got, err := exec.Command("sh", "-c", ssh+"holdfast() { "+cluster+"; }; "+step+"\ntrue").Output()
			if errors.Is(err, exec.ErrNotFound) {
				t.Skip("the steps need a POSIX shell")
			}
			if err != nil || string(got) != want {
				t.Errorf("if the cluster's answer is %s, the machine runs %q (%v), want %q; the step is:\n%s", cluster, got, err, want, step)
			}
		}
	}
}

func TestRepeatedCopyKeepsLaterWrites(t *testing.T) {
	if _, err := exec.LookPath("sh"); err != nil {
		t.Skip("the steps need a POSIX shell")
	}
	w := newWorkstation(t)
	w.init(initFlags{}, founders[0])
	w.remove(permitDir)
	w.edit("10.0.0.1", "10.0.0.7")
	r, err := new(initFlags).run(w.dir, nil, w.now)
	w.must(err)
	i := slices.IndexFunc(r.Next, func(s step) bool { return strings.HasPrefix(s.Purpose, "Copy the data") })
	paste := func() error { // each machine is a folder
		cmd := exec.Command("sh", "-c", `ssh() (cd "$1"; shift; eval "$*"); `+strings.ReplaceAll(r.Next[i].Commands[0], defaultDataDir, "."))
		cmd.Dir = w.dir
		return cmd.Run()
	}
	w.write("root@10.0.0.1/member/log", "before the move")
	w.must(os.Mkdir(w.path("root@10.0.0.7"), 0o700))
	w.must(paste())
	w.says(w.read("root@10.0.0.7/member/log"), "before the move")
	w.write("root@10.0.0.7/member/log", "after the move")
	if err := paste(); err == nil || w.read("root@10.0.0.7/member/log") != "after the move" {
		t.Errorf("the second copy must fail and change nothing, but its error is %v", err)
	}
}

func TestRevocationAndRenewal(t *testing.T) {
	w := founded(t)
	old := w.cert("admin/client.crt")
	w.refuse(`no certificate to "adnim"`, initFlags{revoke: []string{"adnim"}})
	w.says(w.init(initFlags{revoke: []string{"admin"}}), "revoked the earlier certificates of admin", "issued new certificates to admin\n", "tar -x")
	if !w.revoked(old) || w.revoked(w.cert("admin/client.crt")) {
		t.Error("only the old certificate must be revoked")
	}
	w.now = w.now.Add(240 * 24 * time.Hour)
	w.says(w.init(initFlags{}), "nothing changed")
	w.now = w.now.Add(5 * 24 * time.Hour)
	w.says(w.init(initFlags{}), "issued new certificates to admin, backup, n1, n2, n3")
	w.now = w.now.Add(9 * oneYear)
	w.says(w.init(initFlags{}), "warning: the CA expires")
	w.now = w.now.Add(oneYear)
	w.refuse("rotate the CA", initFlags{})
}

func TestLostFilesNeverGiveANewCA(t *testing.T) {
	for _, lost := range [][]string{{"ca"}, {"ca", appliedFile}, {"ca", descriptionFile}, {"ca/ca.key"}, {"ca/ca.crt"}, {"ca/revoked.crl"}} {
		w := founded(t)
		for _, name := range lost {
			w.remove(name)
		}
		w.refuse(" back", initFlags{}, founders...)
	}
	w := founded(t)
	w.remove(appliedFile)
	w.says(w.init(initFlags{fresh: true}, founders...), "without first data", "!bootstrap")
}

func TestOtherFilesAreKept(t *testing.T) {
	w := newWorkstation(t)
	w.write("hosts", "an inventory")
	w.refuse(`such as "hosts"`, initFlags{}, founders...)
}

func TestUnusedFirstData(t *testing.T) {
	w := newWorkstation(t)
	w.init(initFlags{}, founders...)
	w.remove(permitDir + "/n1")
	w.says(w.init(initFlags{}), "holdfast bootstrap")
	if exists(w.path(permitDir + "/n1")) {
		t.Error("used first data has returned")
	}
	w.says(w.init(initFlags{revoke: []string{"n3"}}), "still has first data", "tar -x", "!bootstrap")
	w.edit("n3: 10.0.0.3", "n3: 10.0.0.3\n  n4: 10.0.0.4")
	w.refuse("still has first data", initFlags{})
	w.now = w.now.Add(permitLifetime)
	w.says(w.init(initFlags{}), "member add n4", "!bootstrap")
	if exists(w.path(permitDir)) {
		t.Error("expired first data has stayed")
	}
}

func TestBootstrapRefusals(t *testing.T) {
	w := newWorkstation(t)
	w.init(initFlags{}, founders...)
	cfg, err := options.ParseFile([]byte(w.read("members/n1/holdfast.yaml")))
	w.must(err)
	cfg.DataDir = filepath.Join(t.TempDir(), "data")
	for _, c := range []struct {
		input string
		after time.Duration
		want  string
	}{
		{"", 0, "not a member's first data"},
		{w.read("first-data/n2"), 0, `is for "n2"`},
		{strings.ReplaceAll(w.read("first-data/n1"), "10.0.0.3", "10.0.0.4"), 0, `is for "n1"`},
		{w.read("first-data/n1"), permitLifetime, "expired"},
	} {
		_, err := bootstrap(cfg, "file", strings.NewReader(c.input), w.now.Add(c.after))
		if err == nil || !strings.Contains(err.Error(), c.want) || exists(cfg.DataDir) {
			t.Errorf("got %v, want %q and no data", err, c.want)
		}
	}
	for _, wantError := range []bool{false, true} {
		got, err := bootstrap(cfg, "file", strings.NewReader(w.read("first-data/n1")), w.now)
		if (err != nil) != wantError || !wantError && !got.AuthEnabled {
			t.Errorf("got %+v, %v; want an error: %t", got, err, wantError)
		}
	}
}

// TestInterruptedRun stops a run after each of its files, as a crash between two renames would.
func TestInterruptedRun(t *testing.T) {
	for _, first := range []bool{true, false} {
		for written, more := 0, true; more; written++ {
			w, members, want := newWorkstation(t), []string{"n1=10.0.0.1"}, "holdfast bootstrap"
			var old *x509.Certificate
			if !first {
				w.init(initFlags{}, members...)
				w.remove(permitDir)
				w.edit("10.0.0.1", "10.0.0.7")
				members, want, old = nil, "member update n1", w.cert("members/n1/peer.crt")
			}
			p := &plan{dir: w.dir, now: w.now}
			_, err := new(initFlags).describe(p, members)
			w.must(err)
			w.write(lockFile, "")
			w.must(p.prepare(nil))
			if first {
				w.must(p.writeAuthority())
			}
			w.must(p.write(p.files[:written]))
			more = written < len(p.files)

			w.says(w.init(initFlags{}, members...), want)
			if !w.cert("members/n1/ca.crt").Equal(p.ca.Cert) || !first && !w.revoked(old) {
				t.Fatalf("after %d files: the CA has changed, or the old machine is not revoked", written)
			}
			w.says(w.init(initFlags{}), "nothing changed")
		}
	}
}
