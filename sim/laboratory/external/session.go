package external

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"
	"unicode"

	"github.com/holdfast-db/holdfast/sim/consensus"
	"github.com/holdfast-db/holdfast/sim/laboratory/remote"
)

// session implements [remote.Session]. It has its process to itself, so a crash affects only the run that caused it.
type session struct {
	program *Program
	process *process // nil if no process could be started, and after Close
	ctx     context.Context
	limit   time.Duration
	// See remote.Scope.
	fresh bool
	save  func(seq uint64, line []byte)

	nodes []consensus.ID // that the program holds
	// The current call. The numbers of calls begin again in each session, so a repeated run has the same inputs.
	seq    uint64
	member consensus.ID
	call   string
	input  []byte

	fault *remote.Fault // once set, no call reaches the program
}

// sessionOf returns the session of a scope, and opens that session at the first call.
func sessionOf(ctx context.Context, p *Program, scope *remote.Scope) *session {
	if scope.Session != nil {
		return scope.Session.(*session)
	}
	s := &session{program: p, ctx: ctx, limit: scope.HangAfter, fresh: scope.Fresh, save: scope.Save}
	scope.Session = s
	scope.Supervised.Store(true)
	var err error
	if scope.Fresh {
		s.process, _, err = p.start(ctx)
	} else {
		s.process, err = p.acquire(ctx)
	}
	if err != nil {
		s.fault = &remote.Fault{Check: remote.CheckExit, Text: "Another process of the program could not be started.\n" + err.Error()}
	}
	return s
}

// begin begins the input line of a call. The caller adds fields, and then calls finish.
func (s *session) begin(member consensus.ID, call string) {
	s.seq, s.member, s.call = s.seq+1, member, call
	s.input = strconv.AppendUint(append(s.input[:0], `{"seq":`...), s.seq, 10)
	s.input = append(append(append(s.input, `,"call":"`...), call...), '"')
	s.number("node", uint64(member))
}

func (s *session) raw(name, value string) {
	s.input = append(append(append(append(s.input, `,"`...), name...), `":`...), value...)
}

func (s *session) number(name string, n uint64) {
	s.raw(name, "")
	s.input = strconv.AppendUint(s.input, n, 10)
}

func (s *session) text(name, value string) { s.raw(name, encode(value)) }

// finish performs the call, and returns its text on stderr. The result of use, which may be nil, refuses a reply.
func (s *session) finish(use func(line []byte, r *reply) error) (stderr string) {
	s.input = append(s.input, "}\n"...)
	if s.save != nil && s.fault == nil && s.call != "dump" && s.call != "variables" {
		s.save(s.seq, s.input)
	}
	return s.exchange(func(line []byte) error {
		r, err := parseReply(line, s.seq)
		if err != nil || use == nil {
			return err
		}
		return use(line, r)
	})
}

// exchange sends the input, and passes the reply to parse. Any failure sets the fault.
func (s *session) exchange(parse func(line []byte) error) (stderr string) {
	if s.fault != nil {
		return ""
	}
	var line []byte
	err := errCanceled
	if s.ctx.Err() == nil {
		line, stderr, err = s.process.exchange(s.ctx, s.input, s.limit)
	}
	if err == nil {
		err = parse(line)
	}
	if err != nil {
		s.fault = s.describe(err, line, stderr)
	}
	return stderr
}

// describe returns the fault for an error of the current call.
func (s *session) describe(err error, line []byte, stderr string) *remote.Fault {
	call := fmt.Sprintf("the call %q", cmp.Or(s.call, "hello"))
	if s.member != 0 {
		call += fmt.Sprintf(" of member %d", s.member)
	}
	f := &remote.Fault{Check: remote.CheckOutput}
	switch {
	case errors.Is(err, errExited):
		f.Check, f.Text = remote.CheckExit, fmt.Sprintf("The program ended (%v) before it replied to %s.", s.process.state, call)
	case errors.Is(err, errHung):
		f.Check = remote.CheckHang
		f.Text = fmt.Sprintf("The program did not reply to %s within %v. Look for an endless loop, or for a reply without a newline or a flush.", call, s.limit)
	case errors.Is(err, errBudget):
		f.Check, f.Text = remote.CheckHang, fmt.Sprintf("The program exceeded its memory or CPU time at %s. Look for an endless loop, or for data that grows without end.", call)
	case errors.Is(err, errCanceled):
		f.Check, f.Text = remote.CheckHang, fmt.Sprintf("The program was stopped at %s: %v.", call, cmp.Or(context.Cause(s.ctx), errClosed))
	case errors.Is(err, errLongReply):
		f.Text = fmt.Sprintf("The program wrote a line of more than %d MiB to stdout during %s. Look for an endless loop.", replyBytesMax>>20, call)
	case errors.Is(err, errLongStderr):
		f.Check = remote.CheckHang // a loop that prints reaches this limit or the time limit, depending on the machine's speed
		f.Text = fmt.Sprintf("The program wrote more than %d MiB to stderr during %s. Look for an endless loop.", stderrBytesMax>>20, call)
	case errors.Is(err, errStray):
		f.Text = fmt.Sprintf("The program wrote stray output to stdout during or before %s. Write one reply for each call, and any other text to stderr.", call)
	default:
		f.Text = fmt.Sprintf("The program's reply to %s is invalid: %v.", call, err)
	}
	f.Text += "\nlast input: " + s.LastInput()
	if line != nil {
		f.Text += "\noutput:     " + excerpt(string(line))
	}
	for _, text := range lastWords(lines(stderr)) {
		f.Text += "\nstderr:     " + text
	}
	return f
}

func (s *session) LastInput() string { return excerpt(strings.SplitN(string(s.input), "\n", 2)[0]) }

// discard removes a member's node from the program, if the program holds one.
func (s *session) discard(member consensus.ID) {
	if i := slices.Index(s.nodes, member); i >= 0 {
		s.nodes = slices.Delete(s.nodes, i, i+1)
		s.begin(member, "discard")
		s.finish(nil)
	}
}

func (s *session) Close() *remote.Fault {
	for len(s.nodes) > 0 {
		s.discard(s.nodes[0])
	}
	if s.process != nil && s.fault == nil && !s.fresh {
		s.program.release(s.process)
	} else if s.process != nil {
		s.program.end(s.process)
	}
	s.process = nil
	return s.fault
}

// lines splits the text of stderr into printable lines of limited length.
func lines(stderr string) (list []string) {
	for line := range strings.Lines(stderr) {
		list = append(list, excerpt(strings.TrimRight(line, "\r\n")))
	}
	return list
}

// lastWords shortens the lines of a failed call. Python's traceback has room of its own, after any printed lines.
func lastWords(list []string) []string {
	const printedKept, tracebackKept = 10, 50
	i := slices.Index(list, "Traceback (most recent call last):")
	if i < 0 {
		i = len(list)
	}
	return slices.Concat(ends(list[:i], printedKept), ends(list[i:], tracebackKept))
}

// ends keeps the first and the last lines, because languages differ in where a stack trace has its message.
func ends(list []string, kept int) []string {
	if len(list) <= 2*kept+1 {
		return list
	}
	return slices.Concat(list[:kept], []string{fmt.Sprintf("(%d more lines)", len(list)-2*kept)}, list[len(list)-kept:])
}

func excerpt(line string) string {
	const bytesMax = 1000
	if len(line) > bytesMax {
		line = line[:bytesMax] + "…"
	}
	return printable(line)
}

// printable keeps a program's output from controlling the terminal.
func printable(text string) string {
	return strings.Map(func(r rune) rune {
		if unicode.IsControl(r) && r != '\n' && r != '\t' {
			return unicode.ReplacementChar
		}
		return r
	}, strings.ReplaceAll(text, "\r\n", "\n"))
}
