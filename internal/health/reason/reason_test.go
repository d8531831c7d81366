package reason

import (
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"
)

func TestParse(t *testing.T) {
	for text, want := range map[string]Condition{
		"[joining] soon":                   {Joining, "soon"},
		"no leader: [refused] 2: [x] text": {Refused, "no leader: 2: [x] text"},
		"[of-a-later-version] text":        {"of-a-later-version", "text"},
		"dial tcp: [::1]:2380 refused":     {"", "dial tcp: [::1]:2380 refused"},
		"in /data [joining] 1":             {"", "in /data [joining] 1"},
		"":                                 {},
	} {
		if got := Parse(text); got != want {
			t.Errorf("%q: %+v, want %+v", text, got, want)
		}
	}
}

func TestCodesAreListedAndDocumented(t *testing.T) {
	read := func(name string) string {
		text, err := os.ReadFile(name)
		if err != nil {
			t.Fatal(err)
		}
		return string(text)
	}
	listed := append(Codes(), SplitBrain)
	declared := regexp.MustCompile(`Code = "(.*)"`).FindAllStringSubmatch(read("reason.go"), -1)
	if len(declared) != len(listed) {
		t.Errorf("%d codes are declared, and %d listed", len(declared), len(listed))
	}
	_, table, _ := strings.Cut(read("../../../docs/troubleshooting.md"), "## Reason codes")
	for _, m := range declared {
		if !slices.Contains(listed, Code(m[1])) || !strings.Contains(table, "`"+m[1]+"`") {
			t.Errorf("%s is missing from Codes or from docs/troubleshooting.md", m[1])
		}
	}
}
