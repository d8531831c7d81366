package external

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"reflect"
	"slices"
	"strconv"
	"strings"

	"github.com/holdfast-db/holdfast/sim/consensus"
	"github.com/holdfast-db/holdfast/sim/laboratory/remote"
)

// errStray is the error for a line that is no reply to the current call.
var errStray = errors.New("stray output")

// hello is the reply to the first call.
type hello struct {
	Seq        *uint64        `json:"seq"`
	Name       string         `json:"name"`
	Features   []string       `json:"features"`
	Params     map[string]int `json:"params"`
	NotRaft    bool           `json:"not_raft"`
	Majorities bool           `json:"majorities"`
}

var features = []string{"view", "campaign", "snapshot", "read", "dump", "variables"}

func (h *hello) parse(line []byte) error {
	if err := decodeReply(line, h, &h.Seq, 0); err != nil {
		return err
	}
	if !isName(h.Name) {
		return errors.New(`"name" must be a string of 1 to 100 printable bytes`)
	}
	for _, feature := range h.Features {
		if !slices.Contains(features, feature) {
			return fmt.Errorf("%.40q is not a feature; use %s", feature, strings.Join(features, ", "))
		}
	}
	return nil
}

func isName(s string) bool {
	return s != "" && len(s) <= 100 && printable(s) == s && !strings.Contains(s, "\n")
}

// reply is the reply to any later call. A pointer distinguishes a missing field from its zero value.
type reply struct {
	Seq      *uint64         `json:"seq"`
	Accepted *bool           `json:"accepted"`
	Effects  []effect        `json:"effects"`
	View     *view           `json:"view"`
	Dump     json.RawMessage `json:"dump"`
}

type effect struct {
	Do      string             `json:"do"`
	To      *consensus.ID      `json:"to"`
	Message json.RawMessage    `json:"message"`
	Record  json.RawMessage    `json:"record"`
	Index   *uint64            `json:"index"`
	Command *consensus.Command `json:"command"`
	State   *string            `json:"state"`
	ID      *uint64            `json:"id"`

	value remote.Value // Message or Record
}

type view struct {
	Role          string `json:"role"`
	Term          uint64 `json:"term"`
	Vote          uint8  `json:"vote"`
	Leader        uint8  `json:"leader"`
	Commit        uint64 `json:"commit"`
	SnapshotIndex uint64 `json:"snapshot_index"`
	LastIndex     uint64 `json:"last_index"`
	// Entries is a suffix of the log, and includes all entries that have changed since the last view.
	Entries []struct {
		Term    uint64             `json:"term"`
		Command *consensus.Command `json:"command"`
	} `json:"entries"`
}

// parseReply returns the reply to the call with this number. The reply's effects are valid.
func parseReply(line []byte, seq uint64) (*reply, error) {
	r := &reply{}
	// Most calls are ticks without an effect, for which the decoder would be the largest cost.
	if number, ok := bytes.CutPrefix(line, []byte(`{"seq":`)); ok && string(number) == strconv.FormatUint(seq, 10)+"}" {
		return r, nil
	}
	if err := decodeReply(line, r, &r.Seq, seq); err != nil {
		return nil, err
	}
	for i := range r.Effects {
		if err := r.Effects[i].validate(); err != nil {
			return nil, fmt.Errorf("effect %d: %w", i+1, err)
		}
	}
	return r, nil
}

// decodeReply decodes a line into v, whose field "seq" is got.
func decodeReply(line []byte, v any, got **uint64, seq uint64) error {
	err := decodeStrictly(line, v)
	switch {
	case *got == nil && !bytes.Contains(line, []byte(`"seq"`)) && bytes.HasPrefix(line, []byte(`{"`)):
		return fmt.Errorf(`it lacks "seq":%d; if the line is not a reply, write the line to stderr`, seq)
	case *got != nil && **got != seq, *got == nil && (err == nil || !bytes.HasPrefix(line, []byte(`{"`))):
		return errStray
	}
	return err
}

// decodeStrictly refuses unknown fields, because a misspelled field would look like a mistake in the protocol.
func decodeStrictly(text []byte, v any) error {
	decoder := json.NewDecoder(bytes.NewReader(text))
	decoder.DisallowUnknownFields()
	err := decoder.Decode(v)
	var mismatch *json.UnmarshalTypeError
	switch {
	case errors.As(err, &mismatch):
		return fmt.Errorf("%q is a JSON %.40s, but must be %s", mismatch.Field, mismatch.Value, jsonType(mismatch.Type))
	case err != nil:
		return errors.New(excerpt(strings.TrimPrefix(err.Error(), "json: ")))
	case len(bytes.TrimSpace(text[decoder.InputOffset():])) > 0:
		return errors.New("text follows the JSON object")
	}
	return nil
}

func jsonType(t reflect.Type) string {
	switch t.Kind() {
	case reflect.Bool:
		return "true or false"
	case reflect.String:
		return "a string"
	case reflect.Slice:
		return "an array"
	case reflect.Struct, reflect.Map:
		return "an object"
	case reflect.Uint8:
		return "a member's ID, or 0"
	}
	return "an integer without a sign or a fraction"
}

func isNull(text json.RawMessage) bool { return len(text) == 0 || string(text) == "null" }

func (e *effect) validate() (err error) {
	need := func(present bool, fields string) error {
		if present {
			return nil
		}
		return fmt.Errorf("%q needs %s", e.Do, fields)
	}
	switch e.Do {
	case "send":
		e.value.JSON, e.value.Type, _ = canonical(e.Message) // an invalid message has no type
		return need(e.To != nil && isName(e.value.Type), `"to", and a "message" that is an object with a string "type"`)
	case "write", "replace":
		e.value.JSON, _, err = canonical(e.Record)
		return need(err == nil && !isNull(e.Record), `a "record" that is not null`)
	case "apply":
		return need(e.Index != nil && e.Command != nil, `"index" and "command", which is "" for a no-op`)
	case "restore":
		return need(e.Index != nil && e.State != nil, `"index" and "state"`)
	case "serve_read":
		return need(e.ID != nil, `"id"`)
	}
	return fmt.Errorf(`"do" is %.40q; use send, write, replace, apply, restore or serve_read`, e.Do)
}

func (e *effect) perform(host consensus.Host) {
	switch e.Do {
	case "send":
		host.Send(*e.To, e.value)
	case "write":
		host.Write(e.value)
	case "replace":
		host.Replace(e.value)
	case "apply":
		host.Apply(*e.Index, *e.Command)
	case "restore":
		host.Restore(*e.Index, []byte(*e.State))
	case "serve_read":
		host.ServeRead(*e.ID)
	}
}

// encode uses as few escapes as possible, for programs with a JSON parser of their own.
func encode(v any) string {
	var text strings.Builder
	encoder := json.NewEncoder(&text)
	encoder.SetEscapeHTML(false)
	if err := encoder.Encode(v); err != nil {
		panic(err) // all callers pass plain data
	}
	return strings.TrimSuffix(text.String(), "\n")
}

// shownState is the last view of a node, with its whole log.
type shownState struct {
	consensus.View
	log []consensus.Entry // from SnapshotIndex+1
}

var roles = map[string]consensus.Role{"follower": consensus.Follower, "candidate": consensus.Candidate, "leader": consensus.Leader}

// applyView checks the fields that depend on the call, and updates the state with the reply's view.
func (r *reply) applyView(call string, hasViews bool, s *shownState) error {
	switch {
	case r.Accepted == nil && (call == "propose" || call == "read"):
		return errors.New(`it needs "accepted": true or false`)
	case r.View == nil && hasViews && call == "start":
		return errors.New(`it needs a "view", because the program has that feature`)
	case r.View == nil:
		return nil
	case !hasViews:
		return errors.New(`it has a "view", but the reply to "hello" does not list that feature`)
	}
	return s.update(r.View)
}

func (s *shownState) update(v *view) error {
	role, known := roles[v.Role]
	if !known {
		return fmt.Errorf("the view's role is %.40q; use follower, candidate or leader", v.Role)
	}
	if v.LastIndex < v.SnapshotIndex || uint64(len(v.Entries)) > v.LastIndex-v.SnapshotIndex {
		return fmt.Errorf("the view has %d entries, which don't fit after snapshot_index %d and up to last_index %d", len(v.Entries), v.SnapshotIndex, v.LastIndex)
	}
	switch kept := v.LastIndex - uint64(len(v.Entries)); {
	case kept == v.SnapshotIndex:
		s.log = s.log[:0]
	case v.SnapshotIndex < s.SnapshotIndex || kept > s.LastIndex:
		return fmt.Errorf("the view's entries begin after index %d, but the previous view lacks some of the earlier entries; include every new entry", kept)
	default:
		s.log = s.log[v.SnapshotIndex-s.SnapshotIndex : kept-s.SnapshotIndex]
	}
	for _, e := range v.Entries {
		if e.Command == nil {
			return errors.New(`an entry of the view lacks "command", which is "" for a no-op`)
		}
		s.log = append(s.log, consensus.Entry{Term: e.Term, Command: *e.Command})
	}
	s.View = consensus.View{
		Role: role, Term: v.Term, Vote: consensus.ID(v.Vote), Leader: consensus.ID(v.Leader), Commit: v.Commit,
		SnapshotIndex: v.SnapshotIndex, LastIndex: v.LastIndex, Entry: s.entry,
	}
	return nil
}

func (s *shownState) entry(index uint64) consensus.Entry { return s.log[index-s.SnapshotIndex-1] }
