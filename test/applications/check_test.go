package applications

import (
	"strings"
	"testing"
)

// parseHistory makes one revision, from 2 on, of each word: KEY=VALUE is a put and -KEY a deletion. A key that ends
// with a digit has that lease.
func parseHistory(text string) (h history) {
	versions := map[string]int64{}
	for word := range strings.FieldsSeq(text) {
		key, value, put := strings.Cut(strings.TrimPrefix(word, "-"), "=")
		c := change{revision: h.revision() + 1, key: key, value: value}
		if put {
			c.version = versions[key] + 1
			c.lease = int64(max(0, strings.IndexByte("0123456789", key[len(key)-1])))
		}
		versions[key], h = c.version, append(h, c)
	}
	return h
}

func TestHistory(t *testing.T) {
	for text, valid := range map[string]bool{
		"locks/a/1= locks/a/2= fenced/locks/a=2 locks/a/1= -locks/a/1 fenced/locks/a=3": true,
		"locks/a/1= locks/b/2= fenced/locks/b=3":                                        true,
		"locks/a/1= locks/a/2= fenced/locks/a=3":                                        false,
		"locks/a/1= locks/a/2= -locks/a/1 fenced/locks/a=3 fenced/locks/a=2":            false,
		"elections/a/1= -elections/a/1 fenced/elections/a=2":                            false,
		"claims/t=x -claims/t claims/t=y results/t=y":                                   true,
		"claims/t=x claims/t=y":                                                         false,
		"claims/t=x -claims/t results/t=x":                                              false,
		"claims/t=x results/t=x results/t=x":                                            false,
	} {
		if err := parseHistory(text).check(); (err == nil) != valid {
			t.Errorf("%s: got %v, want valid: %t", text, err, valid)
		}
	}
	if parseHistory("a= b=")[1:].check() == nil {
		t.Error("a history with a gap is accepted")
	}
}

func TestJudge(t *testing.T) {
	const changes, waiters = "k=a other= k=b k=last", "k/1= k/2= k/3= -k/2 -k/1"
	for _, c := range []struct{ name, use, history, reports, want string }{
		{"every change", reload, changes, "watching 1, saw 3 2=a, saw 5 4=b 5=last, done", runs},
		{"a later start", reload, changes, "watching 3, saw 5 4=b 5=last, done", runs},
		{"a missed change", reload, changes, "watching 1, saw 5 2=a 5=last, done", wrong},
		{"a repeated change", reload, changes, "watching 5, saw 5 5=last, saw 5 5=last, done", wrong},
		{"another value", reload, changes, "watching 4, saw 5 4=a 5=last, done", wrong},
		{"a header ahead", reload, changes, "watching 1, saw 4 2=a, saw 5 4=b 5=last, done", wrong},
		{"progress ahead", reload, changes, "watching 5, saw 5, saw 5 5=last, done", wrong},
		{"a silent watch", reload, changes, "watching 1, saw 2 2=a, done", hangs},
		{"a closed watch", reload, changes, "watching 1, done, stopped watch: closed", stops},
		{"a violation before an error", reload, changes, "watching 1, saw 4 4=b, stopped watch: closed", wrong},
		{"a lost write", configuration, changes, "wrote missing, done", wrong},
		{"a repeated write", configuration, changes, "wrote k, done", wrong},
		{"the next holder", lock, waiters, "lease 3, acquired 6, done", runs},
		{"a second holder", lock, waiters, "lease 3, acquired 5, done", wrong},
		{"a leader without a key", election, waiters, "lease 2, acquired 6, done", wrong},
		{"a lost place", lock, "k/1= k/2= -k/2 k/2= -k/1", "lease 2, acquired 6, done", wrong},
		{"a lost lock", lock, waiters, "lease 1, acquired 2, lost the key", wrong},
		{"an endless wait", lock, waiters, "lease 3", hangs},
		{"a registration", discovery, "k/1= k/2= -k/2", "wrote k/1, done", runs},
		{"a lost registration", discovery, "k/1= -k/1", "wrote k/1, done", wrong},
		{"a completed task", tasks, "tasks/t= results/t=", "wrote tasks/t, done", runs},
		{"a lost task", tasks, "tasks/t= -tasks/t", "wrote tasks/t, done", wrong},
	} {
		a := &application{identity: identity{Use: c.use}, key: "k"}
		for report := range strings.SplitSeq(c.reports, ", ") {
			if err := a.record(report); err != nil {
				t.Fatal(err)
			}
		}
		if got := parseHistory(c.history).judge(a); got.State != c.want {
			t.Errorf("%s: got %s, want %s", c.name, got, c.want)
		}
	}
}
