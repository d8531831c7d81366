package sim

import (
	"slices"
	"strings"

	"github.com/holdfast-db/holdfast/internal/disk"
	"github.com/holdfast-db/holdfast/sim/internal/syntax"
)

// diskVerbs make disk operations fail or stall, without corrupting durable data.
var diskVerbs = []verb{
	{"diskerror", []param{pTarget, pOps, pPart, pErrors, pFor}, doTrouble("disk error", disk.ErrIO, nil), "fails these disk operations with an I/O error"},
	{"fsyncfail", []param{pTarget, pPart, pErrors, pFor}, doTrouble("failed sync", disk.ErrIO, []disk.OpKind{disk.OpSync}),
		"fails syncs, by default one"},
	{"nospace", []param{pTarget, pPart, pErrors, pFor},
		doTrouble("no space", disk.ErrNoSpace, []disk.OpKind{disk.OpWrite, disk.OpCreate, disk.OpAllocate}), "fails writes with \"no space\", regardless of the free space"},
	{"diskfull", []param{pTarget, pCount("room"), pFor}, doDiskFull, "leaves N bytes of free space, by default none"},
	{"readonly", []param{pTarget, pFor}, doTrouble("read-only", errReadOnly, nil), "makes the file system read-only"},
	{"slowdisk", []param{pTarget, pMicros, pFor}, doSlowDisk, "adds the delay to each sync of a file or directory"},
	{"hangsync", []param{pTarget, pFor}, doHangSync, "blocks the next WAL sync; kills the process after the duration"},
	volumeVerb,
	tearVerb,
	trapVerb,
}

// doTrouble makes a disk return errors.
func doTrouble(name string, err error, kinds []disk.OpKind) func(*World, *Action) bool {
	return func(w *World, a *Action) bool {
		n := w.target(a.Who)
		if n == nil || n.removed {
			return false
		}
		t := &trouble{name: name, err: err, kinds: kinds, part: a.Disk.Part, skip: int(a.Disk.After), left: int(a.Disk.Times), landPercent: a.Disk.Landing}
		switch {
		case a.Verb == "diskerror":
			t.kinds = a.Disk.Kinds
		case a.Verb == "fsyncfail" && t.left == 0:
			t.left = 1
		}
		if t.left == 0 {
			t.left = disk.Times
		}
		n.disk.troubles = append(n.disk.troubles, t)
		w.faults.undoAfter(a.For, func() { n.removeTrouble(t) })
		return true
	}
}

func doDiskFull(w *World, a *Action) bool {
	n := w.target(a.Who)
	if n == nil || n.disk.full || n.removed {
		return false
	}
	n.disk.full = true
	space := n.fs.Used() + a.Count
	if volume := n.disk.volume.bytes; volume > 0 {
		space = min(space, volume)
	}
	n.fs.SetSpace(space)
	w.faults.undoAfter(a.For, func() { n.disk.full = false; n.restoreSpace() })
	return true
}

func doSlowDisk(w *World, a *Action) bool {
	n := w.target(a.Who)
	if n == nil {
		return false
	}
	n.disk.slow += a.Micros
	w.faults.undoAfter(a.For, func() { n.disk.slow = max(0, n.disk.slow-a.Micros) })
	return true
}

func doHangSync(w *World, a *Action) bool {
	n := w.target(a.Who)
	if n == nil || !n.up || n.disk.hang || n.disk.hung {
		return false
	}
	n.disk.hang = true
	epoch := n.epoch
	w.faults.undoAfter(a.For, func() {
		if n.epoch != epoch {
			return
		}
		n.disk.hang = false
		if n.disk.hung {
			n.noteFault("is killed, because its sync never returns")
			n.kill()
			w.faults.notifyClosed(n)
			w.faults.restartLater(n)
		}
	})
	return true
}

// pOps is the parameter for DiskErrors.Kinds, such as "read,sync".
var pOps = param{
	usage: "[OPERATION,…]",
	format: func(b *strings.Builder, a *Action) {
		names := make([]string, len(a.Disk.Kinds))
		for i, k := range a.Disk.Kinds {
			names[i] = k.String()
		}
		if len(names) > 0 {
			word(b, strings.Join(names, ","))
		}
	},
	parse: func(t *tokens, a *Action) error {
		if t.Done() || isOneOf(t.Peek(), "in", "after", "times", "landing", "for") {
			return nil
		}
		for name := range strings.SplitSeq(t.Peek(), ",") {
			k, ok := parseOp(name)
			if !ok {
				return t.Want("disk operations (read,write,sync,open,create,list,rename,remove,mkdir,syncdir,lock,truncate,allocate)")
			}
			a.Disk.Kinds = append(a.Disk.Kinds, k)
		}
		t.Next()
		return nil
	},
}

func parseOp(name string) (disk.OpKind, bool) {
	for k := disk.OpCreate; k <= disk.OpSync; k++ {
		if k.String() == name {
			return k, true
		}
	}
	return 0, false
}

func isOneOf(s string, words ...string) bool {
	return slices.Contains(words, s)
}

// pPart restricts an action to files whose names contain a text.
var pPart = param{
	usage: "[in PART-OF-A-NAME]",
	format: func(b *strings.Builder, a *Action) {
		if a.Disk.Part != "" {
			word(b, "in")
			word(b, a.Disk.Part)
		}
	},
	parse: func(t *tokens, a *Action) error {
		if !t.Take("in") {
			return nil
		}
		if t.Done() || t.Peek() == "|" {
			return t.Want("a part of a file name (.wal, super, snap)")
		}
		a.Disk.Part = t.Next()
		return nil
	},
}

// pErrors is the parameter for After, Times and Landing of DiskErrors.
var pErrors = param{
	usage: "[after N] [times N] [landing PERCENT]",
	format: func(b *strings.Builder, a *Action) {
		for _, o := range a.Disk.options() {
			if *o.value != 0 {
				word(b, o.name)
				word(b, syntax.FormatDecimal(*o.value, 1))
			}
		}
	},
	parse: func(t *tokens, a *Action) (err error) {
		for _, o := range a.Disk.options() {
			if t.Take(o.name) {
				if *o.value, err = t.Number(); err != nil {
					return err
				}
			}
		}
		if a.Disk.Landing > 100 {
			return t.Fail("landing must be at most 100 percent")
		}
		return nil
	},
}

type errorOption struct {
	name  string
	value *int64
}

func (d *DiskErrors) options() [3]errorOption {
	return [3]errorOption{{"after", &d.After}, {"times", &d.Times}, {"landing", &d.Landing}}
}
