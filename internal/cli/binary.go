package cli

import (
	"slices"
	"unicode/utf8"
)

// JSONKey is a key in JSON output. A JSON string replaces bytes that aren't UTF-8, so a binary key has a second field.
type JSONKey struct {
	Key       string `json:"key"`
	KeyBase64 []byte `json:"key_base64,omitempty"`
}

// JSONValue is like JSONKey, for a value.
type JSONValue struct {
	Value       string `json:"value"`
	ValueBase64 []byte `json:"value_base64,omitempty"`
}

// KeyOf returns the JSON fields of a key.
func KeyOf(key []byte) JSONKey { return JSONKey{string(key), ifBinary(key)} }

// ValueOf returns the JSON fields of a value.
func ValueOf(value []byte) JSONValue { return JSONValue{string(value), ifBinary(value)} }

// ifBinary returns nil for text, which is valid UTF-8 without NUL as in "holdfast kv export".
func ifBinary(b []byte) []byte {
	if utf8.Valid(b) && !slices.Contains(b, 0) {
		return nil
	}
	return b
}
