package statehash

import "testing"

// TestValuesNeverChange: snapshots on disk and members of other releases hold
// these values.
func TestValuesNeverChange(t *testing.T) {
	for name, c := range map[string]struct{ got, want Sum }{
		"number":        {Sum(0).Add(0), 0xe220a8397b1dcdaf},
		"numbers":       {Sum(1).Add(2).Add(1 << 63), 0x6439b16403a7107d},
		"empty":         {Sum(2).AddBytes(nil), 0xb1b33b313cd85e82},
		"bytes":         {Sum(2).AddBytes([]byte("key\x00")), 0xd1c44438946df6},
		"string":        {Sum(2).AddString("key\x00"), 0xd1c44438946df6},
		"several kinds": {Sum(1).AddString("bob").AddBytes([]byte{1, 2}).Add(7), 0xf727c85fdcd07bf5},
	} {
		if c.got != c.want {
			t.Errorf("%s: %#x, want %#x", name, uint64(c.got), uint64(c.want))
		}
	}
}
