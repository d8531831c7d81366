package archive

import (
	"testing"

	"github.com/holdfast-db/holdfast/member/feed"
	"github.com/holdfast-db/holdfast/vfs"
)

// FuzzReader replaces one file. If sealed is set, the input is a header and the content of a block, and gets valid
// checksums, so that it reaches the decoders and the state machine.
func FuzzReader(f *testing.F) {
	g, names := twoBases(f)
	g.put("in the journal")
	g.sync()
	names = append(names, g.recorder.journal.id.name(journalExt))
	var intact [][]byte
	for i, name := range names {
		id, ext, _ := parseName(name)
		in, h, err := openFile(g.options.FS, testDir, id, ext)
		g.ok(err)
		content := feed.AppendFixed(nil, &h)
		g.ok(in.eachBlock(func(data []byte) error { content = append(content, data...); return nil }))
		intact = append(intact, g.read(name))
		f.Add(uint8(i), false, intact[i])
		f.Add(uint8(i), true, content)
	}
	f.Fuzz(func(t *testing.T, which uint8, sealed bool, data []byte) {
		g.TB, g.options.FS = t, vfs.NewMem()
		g.ok(g.options.FS.MkdirAll(testDir))
		for i, name := range names {
			g.write(name, intact[i])
		}
		name := names[int(which)%len(names)]
		g.write(name, data)
		var h header
		if content, err := feed.CutFixed(data, &h); sealed && err == nil {
			var ext string
			h.ID, ext, _ = parseName(name)
			out := must(createFile(g.options.FS, testDir, ext, h))
			g.ok(out.write(content))
			g.ok(out.publish(g.options.FS))
		}
		_, _ = g.open().Restore(Target{})
		g.ok(g.open().Changes(Filter{Bases: true}, func(*Change) error { return nil }))
		a := g.open()
		_, _ = a.Verify()
		if !sealed {
			g.restoresSpans(a, g.cluster)
		}
	})
}
