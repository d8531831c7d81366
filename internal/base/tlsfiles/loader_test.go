package tlsfiles

import (
	"bytes"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

// someFiles returns a valid set of files, whose times are long past.
func someFiles(t *testing.T) Files {
	dir := t.TempDir()
	put := func(name string) string { return writeOld(t, filepath.Join(dir, name), fixture(t, name)) }
	return Files{Cert: put("leaf.crt"), Key: put("leaf.key"), CA: put("ca.crt"), CRL: put("empty.crl")}
}

func writeOld(t *testing.T, path, content string) string {
	t.Helper()
	if err := os.Chtimes(write(t, path, content), time.Unix(1e6, 0), time.Unix(1e6, 0)); err != nil {
		t.Fatal(err)
	}
	return path
}

func load(t *testing.T, f Files) (*Loader, *bytes.Buffer) {
	t.Helper()
	var log bytes.Buffer
	l, err := New(f, Options{Log: slog.New(slog.NewTextHandler(&log, nil))})
	if err != nil {
		t.Fatal(err)
	}
	return l, &log
}

func TestPartsLoadIndependently(t *testing.T) {
	f := someFiles(t)
	l, log := load(t, f)
	first := l.Current()
	write(t, f.CA, fixture(t, "ca.crt"))
	if l.Current() != first {
		t.Error("the same content gives a new set")
	}

	write(t, f.CRL, "damaged")
	write(t, f.CA, fixture(t, "other.crt")+invalidCertificate)
	write(t, f.Cert, fixture(t, "other.crt"))
	bad := l.Current()
	if bad.Pair != first.Pair || bad.Pool != first.Pool || bad.Revoked != first.Revoked || len(bad.Failures) != 3 || len(first.Failures) != 0 {
		t.Fatalf("with three bad parts: %+v", bad)
	}
	if l.Current() != bad || strings.Count(log.String(), "cannot reload") != 3 {
		t.Errorf("the failures are not logged once each:\n%s", log)
	}

	write(t, f.Key, fixture(t, "other.key"))
	write(t, f.CRL, "damaged again")
	renewed := l.Current()
	if renewed.Dialing.Leaf.Subject.CommonName != "other" || len(renewed.Failures) != 2 {
		t.Fatalf("the bad files block the renewal: %+v", renewed)
	}
	if list := renewed.Failures[1]; list.Path != f.CRL || !list.Since.Equal(bad.Failures[2].Since) {
		t.Errorf("the list's failure is %+v, and was %+v", list, bad.Failures[2])
	}

	write(t, f.CRL, fixture(t, "v1.crl"))
	write(t, f.CA, fixture(t, "other.crt"))
	if s := l.Current(); len(s.Failures) != 0 || !s.Revoked.Has(first.Pair.Leaf) || namesOf(s.CAs) != "other" {
		t.Errorf("after the repair: %+v", s)
	}
}

func TestDamagedBlockIsAWarning(t *testing.T) {
	f := someFiles(t)
	write(t, f.CA, fixture(t, "other.crt")[:100]+"\n"+fixture(t, "ca.crt"))
	l, log := load(t, f)
	if s := l.Current(); namesOf(s.CAs) != "ca" || len(s.Failures) != 0 || len(s.Warnings) != 1 || s.Warnings[0].Path != f.CA ||
		strings.Count(log.String(), "unusable block") != 1 {
		t.Errorf("%+v\n%s", s, log)
	}
	write(t, f.CA, fixture(t, "ca.crt"))
	if len(l.Current().Warnings) != 0 {
		t.Error("the warning outlasts the damage")
	}
}

func TestDamagedListUndoesNoRevocation(t *testing.T) {
	f := someFiles(t)
	empty, revoking := fixture(t, "empty.crl"), fixture(t, "v2.crl")
	write(t, f.CRL, empty+revoking)
	l, _ := load(t, f)
	write(t, f.CRL, empty+revoking[:100])
	if s := l.Current(); !s.Revoked.Has(s.Pair.Leaf) || len(s.Failures) != 1 {
		t.Errorf("with a list that is cut off: %+v", s)
	}
	if _, err := New(f, Options{}); !says(err, "no END line") {
		t.Errorf("a start, which knows no earlier list: %v", err)
	}
	write(t, f.CRL, empty)
	if s := l.Current(); s.Revoked.Has(s.Pair.Leaf) {
		t.Error("an intact file doesn't replace the revocations")
	}
}

func TestInvalidCAAmongValidCAs(t *testing.T) {
	ca := fixture(t, "ca.crt")
	for _, c := range []struct {
		content string
		lenient bool
		err     string
	}{
		{invalidCertificate + ca, false, "line 1: x509: malformed certificate"},
		{invalidCertificate + ca, true, ""},
		{"\ufeff" + invalidCertificate + ca, false, ""},                  // encoding/pem skips the block
		{fixture(t, "trusted.crt") + fixture(t, "other.crt"), false, ""}, // trusted only for servers
	} {
		l, err := New(Files{CA: tempFile(t, c.content)}, Options{Lenient: c.lenient})
		if !says(err, c.err) || err == nil && len(l.Current().Warnings) != 1 {
			t.Errorf("%+v: %v", c, err)
		}
	}
}

func TestLeafComesFirst(t *testing.T) {
	l, _ := load(t, Files{Cert: "testdata/chain.p7b", Key: "testdata/leaf.key"})
	if pair := l.Current().Pair; len(pair.Certificate) != 2 || string(pair.Certificate[0]) != derOf(fixture(t, "leaf.crt")) {
		t.Errorf("%d certificates, leaf %v", len(pair.Certificate), pair.Leaf.Subject)
	}
}

// The file is back with its former identity, size and time.
func TestFailedReadIsRepeated(t *testing.T) {
	f := someFiles(t)
	l, _ := load(t, f)
	for i, rename := range [][2]string{{f.Key, f.Key + "~"}, {f.Key + "~", f.Key}} {
		if err := os.Rename(rename[0], rename[1]); err != nil {
			t.Fatal(err)
		}
		if s := l.Current(); len(s.Failures) != 1-i || s.Pair == nil || i == 0 && s.Failures[0].Path != f.Key {
			t.Errorf("step %d: %+v", i, s)
		}
	}
}

func TestChangeWithSameSizeAndTime(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		padded := func(name string) string { return (fixture(t, name) + strings.Repeat("\n", 2000))[:2000] }
		path := writeOld(t, tempFile(t, ""), padded("ca.crt"))
		l, log := load(t, Files{CA: path})
		if err := os.Rename(writeOld(t, path+"~", padded("other.crt")), path); err != nil {
			t.Fatal(err)
		}
		if got := namesOf(l.Current().CAs); got != "other" {
			t.Errorf("after a rename: %s", got)
		}
		stop := make(chan struct{})
		defer close(stop)
		go Follow(stop, func() { l.Current() })
		writeOld(t, path, padded("leaf.crt"))
		time.Sleep(readEvery + checkInterval)
		synctest.Wait()
		if strings.Count(log.String(), "reloaded") != 2 {
			t.Errorf("the timer doesn't find a write in place:\n%s", log)
		}
	})
}

func TestOversizedFileIsRefused(t *testing.T) {
	path := tempFile(t, fixture(t, "ca.crt"))
	if err := os.Truncate(path, fileBytesMax+1); err != nil {
		t.Fatal(err)
	}
	for path, want := range map[string]string{path: "larger than 16 MiB", t.TempDir(): "not a regular file"} {
		if _, err := New(Files{CA: path}, Options{}); !says(err, want) {
			t.Errorf("%v, want %q", err, want)
		}
	}
}
