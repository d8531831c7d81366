package conn

import (
	"io"
	"os"
	"path/filepath"
	"testing"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
)

func TestSharedInputLosesOnlyThePassword(t *testing.T) {
	for _, c := range []struct {
		input          string
		refusal        error // of any other password than "secret"
		password, rest string
	}{
		{"secret\r\nitem\n", rpctypes.ErrAuthFailed, "secret", "item\n"},
		{"secret", rpctypes.ErrAuthFailed, "secret", ""},
		{"item\nitem\n", rpctypes.ErrAuthFailed, "", "item\nitem\n"},
		{"\nitem\n", rpctypes.ErrAuthFailed, "", "\nitem\n"},
		{"", rpctypes.ErrAuthFailed, "", ""},
		{"item\n", rpctypes.ErrAuthNotEnabled, "item", "item\n"},
	} {
		for _, input := range pipeAndFile(t, "first\n"+c.input) {
			defer input.Close()
			if _, err := io.CopyN(io.Discard, input, int64(len("first\n"))); err != nil {
				t.Fatal(err)
			}
			password, err := passwordInSharedInput(input, func(password string) error {
				if password == "secret" {
					return nil
				}
				return c.refusal
			})
			rest, _ := io.ReadAll(input)
			if err != nil || password != c.password || string(rest) != c.rest {
				t.Errorf("%q in %s: got %q, %v, rest %q; want %q, rest %q", c.input, input.Name(), password, err, rest, c.password, c.rest)
			}
		}
	}
}

func pipeAndFile(t *testing.T, text string) []*os.File {
	pipe, writer, err := os.Pipe()
	if err != nil {
		t.Fatal(err)
	}
	defer writer.Close()
	file, err := os.Create(filepath.Join(t.TempDir(), "input"))
	if err == nil {
		_, err = file.WriteAt([]byte(text), 0)
	}
	if err == nil {
		_, err = writer.WriteString(text)
	}
	if err != nil {
		t.Fatal(err)
	}
	return []*os.File{pipe, file}
}
