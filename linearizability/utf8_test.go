package linearizability

import (
	"bytes"
	"errors"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
)

// historiesWith returns histories that each have the text in one place.
func historiesWith(text string) map[string]*History {
	nested := Request{Kind: Txn, Else: []Request{{Kind: Txn, Compares: []Compare{{Value: text}}}}}
	return map[string]*History{
		"key":        {Operations: []Operation{put(1, 0, 1, "a", "", 2), put(1, 2, 3, text, "", 3)}},
		"base":       {Base: []KeyValue{{Key: "a", Value: text}}},
		"comparison": {Operations: []Operation{{Request: nested}}},
		"response":   {Operations: []Operation{saw(1, "a", text)}},
		"event":      {Watches: []Watch{{Responses: []WatchResponse{{Events: []Change{{Prev: &KeyValue{Value: text}}}}}}}},
		"log":        {Log: []Change{{KV: kv(text, "", 2, 2, 1)}}},
	}
}

func TestWriteRefusesInvalidUTF8(t *testing.T) {
	for place, h := range historiesWith("a\xff") {
		var out bytes.Buffer
		if err := Write(&out, h); err == nil || !strings.Contains(err.Error(), `"a\xff"`) || out.Len() > 0 {
			t.Errorf("%s: %v after %d bytes", place, err, out.Len())
		}
	}
}

func TestTextThatResemblesAReplacementIsStored(t *testing.T) {
	for _, text := range []string{"\ufffd", `\ufffd`, `\ud800`} {
		for place, h := range historiesWith(text) {
			if got, err := Read(bytes.NewReader(encode(t, h))); err != nil || !cmp.Equal(h, got) {
				t.Errorf("%q as %s: %v, %v", text, place, got, err)
			}
		}
	}
}

func TestReadRefusesLoneSurrogates(t *testing.T) {
	for key, refused := range map[string]bool{`\udc80`: true, `\uD800x`: true, `\\\ud800\ud800\udc00`: true, `\ud83d\uDE00`: false, `\ud7ff`: false} {
		_, err := Read(strings.NewReader(`{"history":{"version":1}}` + "\n" + `{"base":{"key":"` + key + `"}}`))
		if errors.Is(err, ErrMalformed) != refused {
			t.Errorf("%s: %v", key, err)
		}
	}
}

// JSON makes these two requests equal. The search must not conclude that they are interchangeable.
func TestAmbiguousWritesOfBinaryValuesDiffer(t *testing.T) {
	ambiguous := outcome(Ambiguous, "")
	h := &History{Operations: []Operation{
		put(1, 0, 1, "a", "\xfe", 0).with(ambiguous), put(2, 2, 3, "a", "\xff", 0).with(ambiguous), saw(4, "a", "\xff"), saw(6, "a", "\xfe"),
	}}
	if err := Check(h, Options{}).Err(); err != nil {
		t.Error(err)
	}
}
