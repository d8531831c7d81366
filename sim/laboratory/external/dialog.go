package external

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"time"

	"github.com/holdfast-db/holdfast/sim/laboratory/remote"
)

// LabOf returns the lab that a directory's manifest names, or "". Open reports an invalid manifest.
func LabOf(dir string) string {
	m, _ := readManifest(filepath.Join(dir, ManifestFile))
	return m.Lab
}

// Dialog exchanges lines with a program that is no consensus protocol. The caller defines the calls after "hello".
type Dialog struct {
	session *session
	stderr  []byte
}

const (
	dialogCallTime    = 10 * time.Second
	dialogStderrBytes = 64 << 10
)

// Dialog takes a process that no other dialog has used. The caller must call Close.
func (p *Program) Dialog(ctx context.Context) *Dialog {
	return &Dialog{session: sessionOf(ctx, p, &remote.Scope{HangAfter: dialogCallTime})}
}

// Exchange sends a call, and decodes the next line into reply, whose field "seq" is seq. The first line of an error is a
// summary. After an error, every call returns that error. The field "" is removed, and its bytes follow the line.
func (d *Dialog) Exchange(call string, fields map[string]any, reply any, seq **uint64) error {
	s, rest := d.session, "}"
	raw, _ := fields[""].([]byte)
	delete(fields, "")
	s.seq, s.call = s.seq+1, call
	if len(fields) > 0 {
		rest = "," + encode(fields)[1:]
	}
	s.input = append(append(fmt.Appendf(s.input[:0], `{"seq":%d,"call":%q`, s.seq, call), rest...), '\n')
	s.input = append(s.input, raw...)
	stderr := s.exchange(func(line []byte) error { return decodeReply(line, reply, seq, s.seq) })
	if s.fault != nil {
		return errors.New(s.fault.Text)
	}
	d.stderr = append(d.stderr[max(0, len(d.stderr)-dialogStderrBytes):], stderr...)
	return nil
}

// ExceededLimit reports whether the program was ended for its time, memory or output.
func (d *Dialog) ExceededLimit() bool {
	return d.session.fault != nil && d.session.fault.Check == remote.CheckHang
}

// Stderr returns the end of the text that the program wrote during its successful exchanges.
func (d *Dialog) Stderr() string { return printable(string(d.stderr)) }

// Close ends the process.
func (d *Dialog) Close() {
	if s := d.session; s.process != nil {
		s.program.end(s.process)
	}
}
