package wordwrap

import (
	"strings"
	"testing"
)

func TestLines(t *testing.T) {
	if got := strings.Join(Lines("ab cd  efghijk l µµµ", 5), "|"); got != "ab cd|efghijk|l µµµ" {
		t.Error(got)
	}
	if got := Lines(" ", 5); got != nil {
		t.Errorf("%q", got)
	}
}
