package linearizability

import (
	"bytes"
	"reflect"
	"regexp"
	"sync"
	"unicode/utf8"
)

// invalidText returns the first string in v that is not valid UTF-8. encoding/json replaces such bytes without an
// error, and how it spells the replacement depends on the Go version, so the input must be checked.
func invalidText(v reflect.Value) (text string, found bool) {
	switch v.Kind() {
	case reflect.String:
		if text = v.String(); !utf8.ValidString(text) {
			return text, true
		}
	case reflect.Pointer:
		return invalidText(v.Elem())
	case reflect.Slice:
		for i := 0; i < v.Len() && !found; i++ {
			text, found = invalidText(v.Index(i))
		}
	case reflect.Struct:
		for i := 0; i < v.NumField() && !found; i++ {
			text, found = invalidText(v.Field(i))
		}
	}
	return text, found
}

// jsonEscape matches a surrogate pair, a lone surrogate (the group), or the start of any other escape.
var jsonEscape = sync.OnceValue(func() *regexp.Regexp { return regexp.MustCompile(`(?i)\\ud[89ab]..\\ud[c-f]..|(\\ud[89a-f]..)|\\.`) })

// loneSurrogate returns the first escape in a JSON text that encoding/json would silently decode as U+FFFD, or nil.
func loneSurrogate(text []byte) []byte {
	if !bytes.Contains(text, []byte(`\ud`)) && !bytes.Contains(text, []byte(`\uD`)) {
		return nil
	}
	for {
		match := jsonEscape().FindSubmatchIndex(text)
		switch {
		case match == nil:
			return nil
		case match[2] >= 0:
			return text[match[2]:match[3]]
		}
		text = text[match[1]:]
	}
}
