//go:build unix

package platform

import (
	"os"
	"slices"
	"syscall"
	"testing"
)

func FuzzParseProcess(f *testing.F) {
	f.Add("a) Z 1 1 (b\n")
	f.Fuzz(func(t *testing.T, text string) {
		if p, ok := parseProcess(text); ok && p.id <= 0 {
			t.Errorf("a signal to %d would reach a whole group", p.id)
		}
		want := process{id: 7, parent: 5, group: 3, name: text}
		if got, ok := parseProcess("7 (" + text + ") S 5 3 2 0\n"); !ok || got != want {
			t.Errorf("got %+v, want %+v", got, want)
		}
	})
}

func TestPSListsThisProcess(t *testing.T) {
	_, err := os.Stat("/bin/ps")
	self := process{id: os.Getpid(), parent: os.Getppid(), group: syscall.Getpgrp()}
	if table := processesFromPS(); slices.Contains(table, self) != (err == nil) {
		t.Errorf("looking for %+v in %+v; /bin/ps: %v", self, table, err)
	}
}
