package recovery

import (
	"errors"
	"testing"
)

// No peer responds, so the start can rely only on the record and on the disk, which lists n1 at http://n1.
func TestForceIsIgnoredOnlyByTheSameMember(t *testing.T) {
	released := struct{}{}
	for _, c := range []struct {
		about, file string
		content     any
		name, url   string
		refused     bool
	}{
		{"the member", forcedFile, forceRecord{"n1", []string{"http://n1"}}, "n1", "http://n1", false},
		{"the member after an upgrade", forcedFile, released, "n1", "http://n1", false},
		{"the member with a damaged record", forcedFile, "damage", "n1", "http://n1", false},
		{"the member after a move", forcedFile, forceRecord{"n1", []string{"http://old"}}, "n1", "http://n1", false},
		{"a survivor at an unlisted address", forcedFile, forceRecord{"n1", []string{"http://new"}}, "n1", "http://new", false},
		{"a copy", forcedFile, forceRecord{"n1", []string{"http://n1"}}, "copy", "http://copy", true},
		{"a copy with the member's name", forcedFile, forceRecord{"n1", []string{"http://n1"}}, "n1", "http://copy", true},
		{"a copy with the member's URL", forcedFile, forceRecord{"n1", []string{"http://n1"}}, "copy", "http://n1", true},
		{"a copy from an earlier release", forcedFile, released, "copy", "http://copy", true},
		{"a copy of a rejoining member", readmissionFile,
			readmission{Readmission: Readmission{Member: 1, Incarnation: 77}, Cluster: 0xc1, Accepted: true, Aside: 1}, "copy", "http://copy", true},
	} {
		t.Run(c.about, func(t *testing.T) {
			fs := committed(foundedLog(7)).store(t, 1)
			if err := SaveNote(fs, "/data/"+c.file, c.content); err != nil {
				t.Fatal(err)
			}
			for range 2 { // a supervisor's retry has the same result
				started, err := Start(newRepairHost(t, nil), Settings{Name: c.name, URLs: []string{c.url}, Force: true}, repairConfig(fs, 1))
				if c.refused && errors.Is(err, ErrForceRefused) {
					continue
				}
				if err != nil {
					t.Fatal(err)
				}
				if err := started.Replica.Close(); err != nil || c.refused || started.Forced {
					t.Fatalf("started; forced: %t, error %v", started.Forced, err)
				}
			}
		})
	}
}
