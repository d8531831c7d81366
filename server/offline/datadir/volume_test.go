package datadir

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestFolderElsewhere(t *testing.T) {
	defer func(real string) { mountTable = real }(mountTable)
	root, err := realPath(t.TempDir())
	mountTable = filepath.Join(root, "mountinfo")
	d := Dirs{Data: filepath.Join(root, "data dir")}
	if err := errors.Join(err, os.MkdirAll(filepath.Join(d.Data, "inner"), 0o700)); err != nil {
		t.Fatal(err)
	}
	for _, c := range []struct {
		name, link, mount string
		want              bool
	}{
		{name: "plain folder"},
		{name: "mounted data directory", mount: d.Data},
		{name: "mounted folder", mount: d.Folder(), want: true},
		{name: "link within the directory", link: "inner"},
		{name: "link out of the directory", link: root, want: true},
		{name: "dangling link", link: filepath.Join(root, "missing"), want: true},
	} {
		table := "36 35 98:0 /volume " + strings.ReplaceAll(c.mount, " ", `\040`) + " rw shared:1 - ext4 /dev/vdb rw\n"
		err := errors.Join(os.RemoveAll(d.Folder()), os.WriteFile(mountTable, []byte(table), 0o600))
		if c.link == "" {
			err = errors.Join(err, os.Mkdir(d.Folder(), 0o700))
		} else {
			err = errors.Join(err, os.Symlink(c.link, d.Folder()))
		}
		if got := d.FolderElsewhere(); err != nil || got != c.want {
			t.Errorf("%s: %t, %v", c.name, got, err)
		}
	}
}
