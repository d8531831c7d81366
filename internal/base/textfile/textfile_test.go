package textfile

import "testing"

func TestDecode(t *testing.T) {
	for name, content := range map[string]string{
		"plain":          "a\nb",
		"windows":        "a\r\nb",
		"old mac":        "a\rb",
		"mark":           "\ufeffa\nb",
		"utf-16le":       "\xff\xfea\x00\n\x00b\x00",
		"utf-16be":       "\xfe\xff\x00a\x00\n\x00b",
		"utf-16 no mark": "a\x00\r\x00\n\x00b\x00",
	} {
		if text, err := Decode([]byte(content)); err != nil || text != "a\nb" {
			t.Errorf("%s: %q, %v", name, text, err)
		}
	}
	if _, err := Decode([]byte("\xff\xfea")); err == nil {
		t.Error("half a character is read")
	}
}
