package disk

import (
	"errors"
	"testing"
)

// byLabel keeps the changes whose label is true. Of such a write at offset 0, it keeps the first byte and the size.
type byLabel struct{}

func (byLabel) Keep(label any) bool { return label.(bool) }
func (byLabel) KeepFailed() bool    { return false }

func (byLabel) Write(label any, data, onDisk []byte) int64 {
	if !label.(bool) {
		return 0
	}
	onDisk[0] = data[0]
	return int64(len(data))
}

func TestPowerLossWithFates(t *testing.T) {
	m := NewMem()
	m.SetLabel(true)
	f, _ := m.Create("a")
	_, err1 := f.WriteAt([]byte("old"), 0)
	err2 := f.SyncData()
	_, err3 := f.WriteAt([]byte("NEWS"), 0)
	m.SetLabel(false)
	if err := errors.Join(err1, err2, err3, f.Truncate(1), m.Rename("a", "b")); err != nil {
		t.Fatal(err)
	}
	if m = m.Clone(); len(m.UnsyncedLabels()) != 4 {
		t.Errorf("got the labels %v, want 4", m.UnsyncedLabels())
	}
	m.PowerLossWith(byLabel{})
	if data, err := m.Peek("a", 0, 4); string(data) != "Nld\x00" || m.UnsyncedLabels() != nil {
		t.Errorf("got %q, %v, and the labels %v", data, err, m.UnsyncedLabels())
	}
}
