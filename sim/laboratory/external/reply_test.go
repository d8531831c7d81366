package external

import (
	"encoding/json"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/holdfast-db/holdfast/sim/consensus"
)

// shownLog returns a state with the entries 3 to 5.
func shownLog() *shownState {
	return &shownState{consensus.View{SnapshotIndex: 2, LastIndex: 5}, []consensus.Entry{{Command: "c"}, {Command: "d"}, {Command: "e"}}}
}

func apply(line string, call string, s *shownState) error {
	r, err := parseReply([]byte(line), 1)
	if err != nil {
		return err
	}
	return r.applyView(call, true, s)
}

func viewReply(fields string) string { return `{"seq":1,"view":{"role":"leader",` + fields + `}}` }

var logChanges = map[string]string{
	viewReply(`"snapshot_index":2,"last_index":5`):                                      "cde",
	viewReply(`"snapshot_index":2,"last_index":6,"entries":[{"term":1,"command":"f"}]`): "cdef",
	viewReply(`"snapshot_index":2,"last_index":4,"entries":[{"term":1,"command":"x"}]`): "cx",
	viewReply(`"snapshot_index":2,"last_index":3,"vote":null`):                          "c",
	viewReply(`"snapshot_index":4,"last_index":5`):                                      "e",
	viewReply(`"snapshot_index":9,"last_index":9`):                                      "",
	viewReply(`"last_index":1,"entries":[{"term":1,"command":"a"}]`):                    "a",
}

func TestLogChanges(t *testing.T) {
	for line, want := range logChanges {
		s, got := shownLog(), ""
		if err := apply(line, "tick", s); err != nil {
			t.Fatalf("%s: %v", line, err)
		}
		for i := s.SnapshotIndex + 1; i <= s.LastIndex; i++ {
			got += string(s.Entry(i).Command)
		}
		if got != want {
			t.Errorf("%s: the log is %q, want %q", line, got, want)
		}
	}
}

var invalidReplies = map[string]string{
	``:                       "stray",
	`17`:                     "stray",
	`{}`:                     "stray",
	`{'term': 1}`:            "stray",
	`{"seq":2}`:              "stray",
	`{"effects":[]}`:         `lacks "seq":1`,
	`{"seq":1} done`:         "text follows",
	`{"seq":1,`:              "unexpected EOF",
	`{"seq":1,"accepted":1}`: "must be true or false",
	`{"seq":1,"effects":[{"do":"send","to":2,"message":{"term":1}}]}`: `string "type"`,
	`{"seq":1,"effects":[{"do":"write","record":null}]}`:              "not null",
	`{"seq":1,"effects":[{"do":"apply","index":1,"command":null}]}`:   `"" for a no-op`,
	`{"seq":1,"effects":[{"do":"restore","index":1}]}`:                `"state"`,
	`{"seq":1,"effects":[{"do":"serve_read"}]}`:                       `"id"`,
	`{"seq":1,"effects":[{"do":"sleep"}]}`:                            "use send,",
	`{"seq":1,"view":{"role":"Leader"}}`:                              "use follower,",
	viewReply(`"vote":-1`):                                            "a member's ID, or 0",
	viewReply(`"snapshot_index":2,"last_index":6`):                    "include every new entry",
	viewReply(`"snapshot_index":1,"last_index":5`):                    "include every new entry",
	viewReply(`"snapshot_index":6,"last_index":5`):                    "don't fit",
	viewReply(`"last_index":1,"entries":[{"term":1}]`):                `lacks "command"`,
}

func TestInvalidReplies(t *testing.T) {
	for line, want := range invalidReplies {
		if err := apply(line, "tick", shownLog()); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v, want %q", line, err, want)
		}
	}
	for call, want := range map[string]string{"propose": `"accepted"`, "read": `"accepted"`, "start": `"view"`} {
		if err := apply(`{"seq":1}`, call, shownLog()); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("an empty reply to %s: got %v, want a demand for %s", call, err, want)
		}
	}
}

func TestSpecificationExample(t *testing.T) {
	page, err := os.ReadFile("../../../docs/lab/external.md")
	if err != nil {
		t.Fatal(err)
	}
	replies := regexp.MustCompile(`(?m)^← (.*)`).FindAllSubmatch(page, -1)
	if len(replies) < 3 {
		t.Fatalf("the specification has %d replies, want at least 3", len(replies))
	}
	if err := new(hello).parse(replies[0][1]); err != nil {
		t.Errorf("%s: %v", replies[0][1], err)
	}
	var shown shownState
	for i, m := range replies[1:] {
		r, err := parseReply(m[1], uint64(i+1))
		if err == nil {
			err = r.applyView("tick", true, &shown)
		}
		if err != nil {
			t.Errorf("%s: %v", m[1], err)
		}
	}
}

// FuzzReply requires an accepted reply to be usable: its view has every entry, and its values are canonical.
func FuzzReply(f *testing.F) {
	for _, seeds := range []map[string]string{logChanges, invalidReplies} {
		for line := range seeds {
			f.Add(line)
		}
	}
	f.Add(`{"seq":1,"effects":[{"do":"send","to":2,"message":{"type":"T","a":[1.5e3,"\u00e9<"]}},{"do":"replace","record":0}]}`)
	f.Fuzz(func(t *testing.T, line string) {
		_ = new(hello).parse([]byte(line))
		r, err := parseReply([]byte(line), 1)
		s := shownLog()
		if err != nil || r.applyView("tick", true, s) != nil {
			return
		}
		if uint64(len(s.log)) != s.LastIndex-s.SnapshotIndex {
			t.Errorf("the log has %d entries, want those from %d to %d", len(s.log), s.SnapshotIndex+1, s.LastIndex)
		}
		for _, e := range slices.DeleteFunc(r.Effects, func(e effect) bool { return e.value.JSON == "" }) {
			if again, _, err := canonical([]byte(e.value.JSON)); err != nil || again != e.value.JSON || strings.Contains(again+e.value.String(), "\n") {
				t.Errorf("the value %q becomes %q (%v), want the same text on one line", e.value.JSON, again, err)
			}
		}
	})
}

// FuzzCanonical compares canonical with decoding into maps and encoding again.
func FuzzCanonical(f *testing.F) {
	for _, text := range []string{`1e3`, ` [ ] `, `{"b" : [1, {"type":"x","a":{}}], "typ\u0065":"T\/\"", "a":null}`, `{"type":"a","type":[","]}`, "[{\"type\":\"\xff\u2028<\"}]"} {
		f.Add(text)
	}
	f.Fuzz(func(t *testing.T, text string) {
		decoder := json.NewDecoder(strings.NewReader(text))
		decoder.UseNumber()
		var v any
		if !json.Valid([]byte(text)) || decoder.Decode(&v) != nil {
			return
		}
		fields, _ := v.(map[string]any)
		wantKind, _ := fields["type"].(string)
		if got, kind, err := canonical([]byte(text)); err != nil || got != encode(v) || kind != wantKind {
			t.Errorf("got %s, %q, %v; want %s, %q", got, kind, err, encode(v), wantKind)
		}
	})
}
