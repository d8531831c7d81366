package changeset

import (
	"bytes"
	"encoding/json"
	"fmt"
	"time"
)

// LockOwner identifies the "holdfast lock" process that created a key. The key's value is lockMark and this struct in
// JSON. The command line is left out, because it can contain secrets.
type LockOwner struct {
	Host    string    `json:"host"`
	PID     int       `json:"pid"`
	Started time.Time `json:"started"`
	// HeldUntil is set in the key that --hold-for leaves to expire.
	HeldUntil time.Time `json:"held_until,omitzero"`
}

const (
	lockMark      = "holdfast-lock " // distinguishes the value from that of a candidate in an election
	lockValueSize = 2048             // the limit in bytes, which keeps a foreign value from flooding the output
)

// Value returns the value for the owner's key.
func (o LockOwner) Value() string {
	data, _ := json.Marshal(o) // fails only for a year after 9999
	return lockMark + string(data)
}

// LockOwnerOf returns the owner that a key's value records, or nil.
func LockOwnerOf(value []byte) *LockOwner {
	var o LockOwner
	data, marked := bytes.CutPrefix(value, []byte(lockMark))
	if !marked || len(value) > lockValueSize || json.Unmarshal(data, &o) != nil || o.PID <= 0 {
		return nil
	}
	return &o
}

// String returns one line that can't control a terminal.
func (o LockOwner) String() string {
	text := fmt.Sprintf("process %d on %s, started %s", o.PID, Text(o.Host), o.Started.UTC().Format(time.RFC3339))
	if !o.HeldUntil.IsZero() {
		text += ", held until " + o.HeldUntil.UTC().Format(time.RFC3339)
	}
	return text
}
