package suspect

import (
	"strings"
	"testing"
)

func TestSuspect(t *testing.T) {
	const head = "package myraft\nimport (clock \"time\"; \"math/rand/v2\"; \"x/consensus\")\nvar votes map[consensus.ID]bool; var all struct{ n int }\n"
	for code, want := range map[string]string{
		"func f(id consensus.ID) { votes[id] = true }":                 "lab_raft.go:4 changes the global variable votes",
		"func f() { clear(votes) }":                                    "global variable votes",
		"var f = func() { all.n++ }":                                   "global variable all",
		"func f() { _ = clock.Now().Unix() }":                          "calls time.Now",
		"func f(h consensus.Host) { h.Send(1, rand.IntN(2)) }":         "calls rand.IntN",
		"func f() { go f() }":                                          "starts a goroutine",
		"func f() { votes := 1; votes++ }":                             "",
		"func init() { all.n = 1 }":                                    "",
		"func f(n struct{ all int }) { n.all = all.n }":                "",
		"func f(rand *rand.Rand) { _ = clock.Duration(rand.IntN(2)) }": "",
	} {
		if got := In(map[string][]byte{"lab_raft.go": []byte(head + code)}); !strings.Contains(got, want) || want == "" && got != "" {
			t.Errorf("%s: got %q, want %q", code, got, want)
		}
	}
}
