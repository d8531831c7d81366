package changeset

import "testing"

func TestText(t *testing.T) {
	for s, want := range map[string]string{
		"/größe a": "/größe a", "": `""`, " a": `" a"`, `"a"`: `"\"a\""`, "a\n": `"a\n"`,
		"\x1b[2J": `"\x1b[2J"`, "\x9b2J": `"\x9b2J"`, "\u009b2J": `"\u009b2J"`, "a\u202eb": `"a\u202eb"`,
	} {
		if got := Text(s); got != want {
			t.Errorf("Text(%q) = %s, want %s", s, got, want)
		}
	}
}
