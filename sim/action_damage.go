package sim

import (
	"path"
	"slices"
	"strings"

	"github.com/holdfast-db/holdfast/internal/disk"
	"github.com/holdfast-db/holdfast/wal"
)

// damageVerbs silently corrupt or lose durable data. A member must detect the loss, and never serve without the data.
var damageVerbs = []verb{
	{"rot", []param{pTarget, pWord(false, rotClasses...), pHow(rotManners...), pCount("pick"), pScattered}, doRot,
		"corrupts one record of that class: a bit, a sector (zeros or garbage) or a block. `scattered`: the entries are intact on all other disks, so the member counts as undamaged once it starts"},
	{"misplace", []param{pTarget, pPeer, pCount("pick")}, doMisplace,
		"overwrites a WAL block of the first member with one of the second, which may be the same member (a misdirected write)"},
	{"lose", []param{pTarget, pWord(false, lostFiles...), pCount("pick")}, doLose, "deletes a file"},
	{"shorten", []param{pTarget, pWord(false, lostFiles...), pCount("pick")}, doShorten, "truncates a file"},
	{"cut-log", []param{pTarget, pCount("pick")}, doCutLog, "truncates the newest WAL segment at the start of one of its last batches"},
	{"losewrite", []param{pTarget, pPart, pErrors}, doLoseWrite, "acknowledges a write and its sync, but keeps the old content"},
	{"misread", []param{pTarget, pPart, pErrors, pFor}, doMisread, "makes reads return the following block"},
	{"wipe", []param{pTarget, pFor}, doWipe, "restarts the member with an empty disk. In a scenario with this step, every member writes its client URLs to the log at each start, as the server does"},
	{"replace-disk", []param{pTarget, pFor}, doReplaceDisk,
		"is `wipe` without those log entries, so the run before it is unchanged: the simulator tells the peers which members have served clients"},
}

var (
	rotClasses = []string{"header", "table", "payload", "trailer", "mark", "open", "segment", "super", "snapheader", "snapbody", "snapfooter", "temp"}
	rotManners = []string{"bit", "zeros", "garbage", "block"}
	lostFiles  = []string{"segment", "super", "snapshot"}
)

// pHow returns a parameter for Action.How, which must be one of words.
func pHow(words ...string) param {
	return param{
		usage: strings.Join(words, "|"),
		format: func(b *strings.Builder, a *Action) {
			word(b, a.How)
		},
		parse: func(t *tokens, a *Action) error {
			if !slices.Contains(words, t.Peek()) {
				return t.Want(strings.Join(words, " or "))
			}
			a.How = t.Next()
			return nil
		},
	}
}

// pScattered is the parameter for Action.Scattered.
var pScattered = param{
	usage: "[scattered]",
	format: func(b *strings.Builder, a *Action) {
		if a.Scattered {
			word(b, "scattered")
		}
	},
	parse: func(t *tokens, a *Action) error {
		a.Scattered = t.Take("scattered")
		return nil
	},
}

// damageable finds the member whose disk an action damages.
func (w *World) damageable(a *Action) *Node {
	n := w.target(a.Who)
	if n == nil || n.removed || n.broken || n.epoch == 0 {
		return nil
	}
	return n
}

func doRot(w *World, a *Action) bool {
	n := w.damageable(a)
	if n == nil {
		return false
	}
	spots := n.damage.spots(a.Word)
	if len(spots) == 0 {
		return false
	}
	pick := a.Count % int64(len(spots))
	s := spots[pick]
	if a.Word == "payload" {
		w.observer.corrupting(n, int(pick))
	}
	if a.Word == "payload" && a.Scattered {
		ranges, _ := n.damage.payloads()
		n.damage.stampLost = w.beginsTerm(ranges[pick])
	}
	if n.damage.rot(s, a.How) != nil {
		return false
	}
	w.count.add("rot of " + a.Word)
	n.damage.markRotten(s.file)
	n.damage.scattered = n.damage.scattered || a.Scattered
	return true
}

func doMisplace(w *World, a *Action) bool {
	n, from := w.damageable(a), w.target(a.Peer)
	if n == nil || from == nil {
		return false
	}
	to, sources := n.damage.logSpots("header"), from.damage.logSpots("header")
	if len(to) < 2 || len(sources) < 2 {
		return false
	}
	target, source := to[a.Count%int64(len(to))], sources[(a.Count*7+1)%int64(len(sources))]
	block, err := from.fs.Peek(source.file, source.off, 4096)
	if err != nil || n.fs.Poke(target.file, target.off, block) != nil {
		return false
	}
	n.damage.markRotten(target.file)
	return true
}

// fileToLose returns the name and size of a file whose loss is detectable. A WAL segment qualifies if the superblock or
// another segment refers to it.
func (dm *nodeDamage) fileToLose(class string, pick int64) (name string, keep int64) {
	switch class {
	case "super":
		name = path.Join(dataDir, "super")
	case "snapshot":
		name = dm.n.newestSnapshot()
	default:
		return dm.segmentToLose(pick)
	}
	size, err := dm.n.fs.SizeOf(name)
	if err != nil {
		return "", 0
	}
	return name, size
}

// segmentToLose is fileToLose for WAL segments.
func (dm *nodeDamage) segmentToLose(pick int64) (name string, keep int64) {
	fs, report, ok := dm.n.proven()
	if !ok {
		return "", 0
	}
	rows, err := wal.List(fs, dataDir)
	if err != nil {
		return "", 0
	}
	durable := report.Super.Durable.At
	type candidate struct {
		name string
		keep int64
	}
	var list []candidate
	newest := lastSegment(rows)
	for _, r := range rows {
		switch {
		case r.Role != "segment":
		case r.Name != newest:
			list = append(list, candidate{r.Name, r.Bytes})
		case segmentFile(durable.Seq) == path.Join(dataDir, r.Name) && durable.Block > 1:
			list = append(list, candidate{r.Name, r.Bytes})
		}
	}
	if len(list) == 0 {
		return "", 0
	}
	c := list[pick%int64(len(list))]
	return path.Join(dataDir, c.name), c.keep
}

func lastSegment(rows []wal.FileRow) (name string) {
	for _, r := range rows {
		if r.Role == "segment" {
			name = r.Name
		}
	}
	return name
}

func doLose(w *World, a *Action) bool {
	n := w.damageable(a)
	if n == nil {
		return false
	}
	name, _ := n.damage.fileToLose(a.Word, a.Count)
	if name == "" || n.fs.Delete(name) != nil {
		return false
	}
	n.damage.markDamaged()
	return true
}

func doShorten(w *World, a *Action) bool {
	n := w.damageable(a)
	if n == nil {
		return false
	}
	name, keep := n.damage.fileToLose(a.Word, a.Count)
	if name == "" || keep == 0 || n.fs.Cut(name, w.diskDraw.Between(0, keep-1)) != nil {
		return false
	}
	n.damage.markDamaged()
	return true
}

// doCutLog truncates the newest segment. Recovery can detect the truncation from the segment's header.
func doCutLog(w *World, a *Action) bool {
	n := w.damageable(a)
	if n == nil {
		return false
	}
	spots := n.damage.logSpots("header")
	if len(spots) == 0 {
		return false
	}
	last := spots[len(spots)-1].file
	spots = slices.DeleteFunc(spots, func(s spot) bool { return s.file != last })
	at := spots[max(0, len(spots)-1-int(a.Count))]
	if n.fs.Cut(at.file, at.off) != nil {
		return false
	}
	n.damage.markDamaged()
	return true
}

func doLoseWrite(w *World, a *Action) bool {
	n := w.damageable(a)
	if n == nil {
		return false
	}
	n.damage.markDamaged()
	n.disk.troubles = append(n.disk.troubles, &trouble{
		name: a.Verb, kinds: []disk.OpKind{disk.OpWrite}, part: a.Disk.Part, skip: int(a.Disk.After), left: 1, lost: true,
	})
	return true
}

func doMisread(w *World, a *Action) bool {
	n := w.damageable(a)
	if n == nil {
		return false
	}
	t := &trouble{name: a.Verb, kinds: []disk.OpKind{disk.OpRead}, part: a.Disk.Part, skip: int(a.Disk.After), left: int(a.Disk.Times), shift: 4096}
	n.disk.troubles = append(n.disk.troubles, t)
	w.faults.undoAfter(a.For, func() { n.removeTrouble(t) })
	return true
}

// doWipe replaces a disk by an empty one.
func doWipe(w *World, a *Action) bool {
	n := w.damageable(a)
	if n == nil {
		return false
	}
	n.replaceDisk(&diskCopy{fs: disk.NewMem(), released: n.checker.disks.released}, a.For)
	w.count.add("disks wiped")
	return true
}

// doReplaceDisk is doWipe for a run whose members may not have published their client URLs.
func doReplaceDisk(w *World, a *Action) bool {
	if !doWipe(w, a) {
		return false
	}
	w.diskReplaced = true
	return true
}

// rot damages a spot. The disk's random stream chooses the byte.
func (dm *nodeDamage) rot(s spot, manner string) error {
	n := dm.n
	d := n.w.diskDraw
	at := s.off + d.Between(0, s.size-1)
	size, err := n.fs.SizeOf(s.file)
	if err != nil {
		return err
	}
	sector := at / 512 * 512
	switch manner {
	case "bit":
		return n.fs.FlipBit(s.file, at*8+d.Between(0, 7))
	case "zeros":
		return n.fs.Zero(s.file, sector, min(512, size-sector))
	case "garbage":
		return n.fs.Garbage(s.file, sector, min(512, size-sector), d.Rand)
	default:
		block := at / 4096 * 4096
		return n.fs.Zero(s.file, block, min(4096, size-block))
	}
}

// markDamaged records that the disk has lost durable data. The checks then allow the member to stop permanently.
func (dm *nodeDamage) markDamaged() {
	dm.unseen = dm.unseen || !dm.present && dm.n.waiting()
	dm.present, dm.ever, dm.rotten = true, true, nil
	dm.n.w.count.add("disks damaged")
}

// retireDamaged leaves a member with a damaged disk down, and lets the operator replace it.
func (n *Node) retireDamaged() {
	n.w.count.add("members stopped for damage")
	n.broken, n.clientUp = true, false
	n.w.faults.replace(n)
}

// restartIfDamaged kills a damaged member, so that its next recovery detects the damage. The caller starts the member.
func (n *Node) restartIfDamaged() {
	if n.up && n.damage.present && !n.broken {
		n.kill()
	}
}
