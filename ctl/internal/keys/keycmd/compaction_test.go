package keycmd

import (
	"testing"

	"github.com/holdfast-db/holdfast/internal/cli"
)

func TestCompactionStatesTheLossAndAsks(t *testing.T) {
	c := start(t)
	for range 9 {
		must(c.Put(t.Context(), "k", "v"))
	}
	holdfast.ExpectStderr(t, "compaction 3", "discards 2 revisions of history (1 to 2), and keeps 7 before the current revision, 10") // unattended
	reply(t, "\n")
	holdfast.Expect(t, "compaction 7", cli.ExitNo, "not confirmed")
	holdfast.Expect(t, "get k --revision 3", 0)
	holdfast.Expect(t, "compaction 11", cli.ExitNo, "the current revision is 10")
	holdfast.Expect(t, "compaction 3", cli.ExitNo, "already discarded")
	holdfast.Expect(t, "compaction 4 --yes", 0, "compacted revision 4")
	reply(t, "y\n")
	holdfast.ExpectStderr(t, "compact 7 --physical", "discards 3 revisions of history (4 to 6)", "[y/N]")
	holdfast.Expect(t, "get k --revision 6", cli.ExitNo, "compacted")
}

func TestCompactionKeeps(t *testing.T) {
	c := start(t)
	holdfast.Expect(t, "compaction --keep 0", 0, "nothing to compact")
	for range 9 {
		must(c.Put(t.Context(), "k", "v"))
	}
	holdfast.Expect(t, "compaction --keep 1000", 0, "nothing to compact: the history begins at revision 1")
	holdfast.Expect(t, "compaction --keep 3", 0, "compacted revision 7")
	holdfast.Expect(t, "get k --revision 7", 0)
	holdfast.Expect(t, "get k --revision 6", cli.ExitNo, "compacted")
	holdfast.Expect(t, "compaction --keep 5", 0, "the history begins at revision 7")
	holdfast.Expect(t, "compaction --keep 0 9", cli.ExitUsage, "pass only one")
	holdfast.Expect(t, "compaction --keep -1", cli.ExitUsage, "negative")
	holdfast.Expect(t, "compaction now", cli.ExitUsage, "--keep N")
	reply(t, "n\n")
	holdfast.Expect(t, "compaction --keep 0", cli.ExitNo, "not confirmed")
	holdfast.Expect(t, "compaction --keep 0 --yes", 0, "compacted revision 10")
	holdfast.Expect(t, "get k", 0, "v")
}
