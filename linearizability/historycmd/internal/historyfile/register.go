package historyfile

import (
	"fmt"
	"slices"
	"strings"
	"unicode"
	"unicode/utf8"

	lin "github.com/holdfast-db/holdfast/linearizability"
)

const (
	// register is the key of operations that name none.
	register = "r"
	// absent is the value of a register that was never written.
	absent = "nil"
)

// arguments are the value of an event: to is the value read or written, and from is the value that a cas expects.
type arguments struct {
	key, from, to string
	version       int64 // -1 if the event has none
}

// cutVersion splits [VERSION VALUE], which Jepsen's test of etcd has in place of a value. The version is -1 if it is
// nil, or if the value has another form.
func cutVersion(function string, value form) (int64, form) {
	first, second, paired := value.pair()
	switch version, valid := first.integer(); {
	case !paired || function == "cas" && second.kind != sequenceForm:
	case first.kind == nilForm:
		return -1, second
	case valid && version >= 0:
		return version, second
	}
	return -1, value
}

// parseArguments accepts a key either in its own field or, as in tests of independent registers, before the value.
func parseArguments(function string, key, value form) (arguments, error) {
	a, source := arguments{key: register, version: -1}, value.source
	ok := true
	first, second, paired := value.pair()
	if key.kind != nilForm {
		source = key.source + " " + source
		a.key, ok = keyText(key)
	} else if paired && (function != "cas" || second.kind == sequenceForm) {
		a.key, ok = keyText(first)
		a.version, value = cutVersion(function, second)
	}
	want := "VALUE, [KEY VALUE] or [KEY [VERSION VALUE]]"
	if function == "cas" {
		want = "[FROM TO], [KEY [FROM TO]] or [KEY [VERSION [FROM TO]]]"
		from, to, paired := value.pair()
		text, valid := valueText(from)
		a.from, value, ok = text, to, ok && paired && valid
	}
	var valid bool
	if a.to, valid = valueText(value); !ok || !valid {
		return a, fmt.Errorf(":%s takes %s, each a 64-bit integer, a string or nil, got %s", function, want, excerpt(source))
	}
	if strings.ContainsRune(a.key+a.from+a.to, utf8.RuneError) {
		return a, fmt.Errorf("%s has bytes that are not UTF-8, or U+FFFD in their place; record binary data in hexadecimal", excerpt(source))
	}
	return a, nil
}

func keyText(f form) (string, bool) {
	if f.kind == keywordForm {
		return ":" + f.text, true
	}
	return valueText(f)
}

// valueText returns different texts for different values. A string keeps its quotes only if it could be mistaken for
// another value or key.
func valueText(f form) (string, bool) {
	switch f.kind {
	case nilForm:
		return absent, true
	case integerForm:
		return f.text, true
	case stringForm:
		if first, _ := utf8.DecodeRuneInString(f.text); !unicode.IsLetter(first) || f.text == absent || f.text == register {
			return `"` + f.text + `"`, true
		}
		return f.text, true
	}
	return "", false
}

func (a arguments) request(function string) lin.Request {
	put := lin.Request{Kind: lin.Put, Key: a.key, Value: a.to}
	switch function {
	case "read":
		return lin.Request{Kind: lin.Range, Key: a.key}
	case "write":
		return put
	}
	compare := lin.Compare{Key: a.key, Target: lin.TargetValue, Value: a.from}
	if a.from == absent {
		compare = lin.Compare{Key: a.key, Target: lin.TargetVersion}
	}
	return lin.Request{Kind: lin.Txn, Compares: []lin.Compare{compare}, Then: []lin.Request{put}}
}

// response translates a completion. A failure says only that the operation had no effect; see File.WithMismatches.
func (a arguments) response(kind, function, failure string) lin.Response {
	switch {
	case kind == "info":
		return lin.Response{Outcome: lin.Ambiguous, Error: failure}
	case kind == "fail":
		// The prefix keeps the text apart from lin.ErrorCompacted and lin.ErrorFuture, which are claims.
		return lin.Response{Outcome: lin.Failed, Error: strings.TrimSpace(":fail " + failure)}
	case function == "cas":
		return lin.Response{Outcome: lin.OK, Succeeded: true, Responses: []lin.Response{{}}}
	case function == "read" && a.to != absent:
		return lin.Response{Outcome: lin.OK, Count: 1, KVs: []lin.KeyValue{{Key: a.key, Value: a.to}}}
	}
	return lin.Response{Outcome: lin.OK}
}

// WithMismatches returns the history in which each :cas that failed without an error has observed a value other than
// the expected one. It returns nil if the file has no such operation.
func (f *File) WithMismatches() *lin.History {
	if len(f.failedCAS) == 0 {
		return nil
	}
	h := *f.History
	h.Operations = slices.Clone(h.Operations)
	for _, i := range f.failedCAS {
		h.Operations[i].Response = lin.Response{Outcome: lin.OK}
	}
	return &h
}
