package console

import (
	"strings"
	"testing"
	"unicode/utf8"
)

func FuzzAddressOf(f *testing.F) {
	addresses := map[string]string{
		`{"Op": 0, "Addr": "10.0.0.1:80", "Metadata": {}}`:    "10.0.0.1:80",
		`{"host": "::1", "port": 80}`:                         "[::1]:80",
		`{"address": "a:80", "port": "80"}`:                   "a:80",
		`{"host": {}, "endpoints": ["grpc://a", "http://b"]}`: "grpc://a, http://b",
		`{"url": "a\u202e"}`:                                  `a\xe2\x80\xae`,
		`{"port": 80}`:                                        "",
		`zone a`:                                              "",
	}
	for value := range addresses {
		f.Add(value)
	}
	f.Fuzz(func(t *testing.T, value string) {
		got := addressOf([]byte(value))
		if want, known := addresses[value]; known && got != want || !utf8.ValidString(got) || strings.Contains(got, "\u202e") {
			t.Errorf("%q: got %q, want %q", value, got, want)
		}
	})
}
