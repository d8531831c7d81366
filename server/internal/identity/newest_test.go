package identity

import (
	"testing"

	"github.com/holdfast-db/holdfast/internal/disk"
	"github.com/holdfast-db/holdfast/server/settings"
)

// The newest snapshot is lost if neither it nor a newer one is there.
func TestNotedNewest(t *testing.T) {
	const noted = "0000000000000010-0000000000000001.snap"
	for there, lost := range map[string]bool{
		noted: false, "0000000000000011-0000000000000001.snap": false, "0000000000000009-0000000000000001.snap": true, "z": true,
	} {
		fs, set := disk.OS{}, &settings.Settings{}
		set.MemberDir = t.TempDir()
		if err := fs.MkdirAll(set.MemberDir + "/snap"); err != nil {
			t.Fatal(err)
		}
		if name, isLost := NotedNewest(fs, set); name != "" || isLost {
			t.Errorf("without a note: %s", name)
		}
		if _, err := fs.Create(set.MemberDir + "/snap/" + there); err != nil {
			t.Fatal(err)
		}
		if err := NoteNewest(fs, set, noted); err != nil {
			t.Fatal(err)
		}
		if name, isLost := NotedNewest(fs, set); name != noted || isLost != lost {
			t.Errorf("beside %s: %s, %t", there, name, isLost)
		}
	}
}
