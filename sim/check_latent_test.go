package sim

import (
	"errors"
	"math"
	"math/rand/v2"
	"strings"
	"testing"

	"github.com/holdfast-db/holdfast/internal/disk"
	"github.com/holdfast-db/holdfast/internal/disk/failcall"
)

// must fails the test after an unexpected error of the simulated disk.
func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// writeTemporary writes data/x.tmp on n's disk, and returns the open file and the error of the write.
func writeTemporary(t *testing.T, n *Node) (disk.File, error) {
	t.Helper()
	f, err := n.fs.Create("data/x.tmp")
	must(t, err)
	_, err = f.WriteAt([]byte("{}"), 0)
	return f, err
}

// failOnce fails n's next operation of a kind on a temporary file.
func failOnce(n *Node, kind disk.OpKind) {
	n.disk.troubles = append(n.disk.troubles, &trouble{kinds: []disk.OpKind{kind}, part: ".tmp", left: 1, err: disk.ErrIO})
}

func isCreation(c failcall.Call) bool { return c.Kind == disk.OpCreate }

// highestSource makes the sampler choose no operation for a power cut.
type highestSource struct{}

func (highestSource) Uint64() uint64 { return math.MaxUint64 }

// Each row acts as a faulty engine would, on an undamaged disk.
func TestLatentFaults(t *testing.T) {
	for name, c := range map[string]struct {
		check string
		act   func(t *testing.T, n *Node)
	}{
		"a correct rename": {"", func(t *testing.T, n *Node) {
			f, err := writeTemporary(t, n)
			must(t, err)
			must(t, f.SyncData())
			must(t, n.fs.Rename("data/x.tmp", "data/x.json"))
			must(t, n.fs.SyncDir("data"))
			n.checker.checkStartNames()
			n.checker.checkPowerCut("now")
		}},
		"a rejoin after a lost superblock": {"S4", func(t *testing.T, n *Node) {
			n.w.plan.ReplaceDamaged = false // the member may rejoin
			n.w.cuts.draw.Rand = rand.New(highestSource{})
			n.kill()
			must(t, n.fs.Delete("data/super"))
			n.start()
		}},
		"a rename before the sync": {"S5", func(t *testing.T, n *Node) {
			_, err := writeTemporary(t, n)
			must(t, err)
			must(t, n.fs.Rename("data/x.tmp", "data/x.json"))
		}},
		"a rename after a failed write": {"S5", func(t *testing.T, n *Node) {
			failOnce(n, disk.OpWrite)
			f, _ := writeTemporary(t, n)
			must(t, f.SyncData())
			must(t, n.fs.Rename("data/x.tmp", "data/x.json"))
		}},
		"a rename after a failed sync": {"S5", func(t *testing.T, n *Node) {
			failOnce(n, disk.OpSync)
			f, _ := writeTemporary(t, n)
			_ = f.SyncData()
			must(t, n.fs.Rename("data/x.tmp", "data/x.json"))
		}},
		"a move whose source is not synced": {"S6", func(t *testing.T, n *Node) {
			f, _ := writeTemporary(t, n)
			must(t, f.SyncData())
			must(t, n.fs.Rename("data/x.tmp", snapDir+"/x"))
			must(t, n.fs.SyncDir(snapDir))
			n.checker.checkStartNames()
		}},
		"a start that ignores a failed rename": {"S6", func(t *testing.T, n *Node) {
			f, _ := writeTemporary(t, n)
			must(t, f.SyncData())
			failOnce(n, disk.OpRename)
			_ = n.fs.Rename("data/x.tmp", "data/x.json")
			n.checker.checkStartNames()
		}},
		"a request before the sync of a note's name": {"S6", func(t *testing.T, n *Node) {
			f, _ := writeTemporary(t, n)
			must(t, f.SyncData())
			must(t, n.fs.Rename("data/x.tmp", "data/x.json"))
			n.checker.names.noteStep(n.epoch)
			must(t, n.fs.SyncDir("data"))
			n.checker.checkStartNames()
		}},
		"a snapshot that was never renamed": {"S6", func(t *testing.T, n *Node) {
			n.disk.unreported[snapshotReceived] = ""
			n.checker.checkSnapshots(snapshotReceived)
		}},
		"a truncated spare that could be a segment again": {"S5", func(t *testing.T, n *Node) {
			f, err := n.fs.Create("data/x.wal")
			must(t, err)
			must(t, n.fs.Rename("data/x.wal", "data/x.spare"))
			must(t, f.Truncate(0))
		}},
		"a record of a copy that is not synced": {"S6", func(t *testing.T, n *Node) {
			_, err := n.fs.Create(snapDir + "/copied-1")
			must(t, err)
			n.checker.checkCopyMarked()
		}},
		"a repair that drops an uncommitted entry": {"S1", func(t *testing.T, n *Node) {
			s := n.checker.shadow.clone()
			for range 1000 {
				s.log = append(s.log, entryDigest{term: s.end().Term})
			}
			n.checker.checkTailOverruled([]shadow{s})
		}},
		"a lost write that costs earlier entries": {"S1", func(t *testing.T, n *Node) {
			n.noteLostWrite()
			n.disk.beforeLoss.Index += 1000
			n.checker.checkOnlyLastWriteLost()
		}},
		"a segment that is left unsynced": {"S7", func(t *testing.T, n *Node) {
			n.completed(disk.Op{Kind: disk.OpWrite, Name: "data/1.wal"}, nil)
			n.completed(disk.Op{Kind: disk.OpWrite, Name: "data/2.wal"}, nil)
		}},
		"a start that continues after a failed move of a snapshot": {"S6", func(t *testing.T, n *Node) {
			move := disk.Op{Kind: disk.OpRename, Name: incomingDir + "/1.snap", NewName: snapDir + "/1.snap"}
			n.checker.names.note(move, disk.ErrIO, n.epoch)
			n.checker.names.note(move, nil, n.epoch)
			n.checker.names.unsynced = nil
			n.checker.checkStartNames()
		}},
		"a task that reports its errors": {"", func(t *testing.T, n *Node) {
			n.checker.tryTask(diskTask{failures: 2, run: func(_ *nodeChecker, fs *failcall.Disk) (any, error) { return fs.List(dataDir) }})
		}},
		"a failed listing that is taken for an empty directory": {"S8", func(t *testing.T, n *Node) {
			n.checker.tryTask(diskTask{failures: 2, run: func(_ *nodeChecker, fs *failcall.Disk) (any, error) {
				names, _ := fs.List(dataDir)
				return names, nil
			}})
		}},
		"a task that can't be repeated": {"S8", func(t *testing.T, n *Node) {
			n.checker.tryTask(diskTask{failures: 1, spares: isCreation, run: func(_ *nodeChecker, fs *failcall.Disk) (any, error) {
				_, err := fs.Create("data/x")
				return nil, errors.Join(err, fs.SyncDir(dataDir))
			}})
		}},
		"a term that is not on the disk": {"S7", func(t *testing.T, n *Node) {
			n.checker.shadow.hard.Term++
			for range 100 { // a large disk has only a share of the trials
				n.checker.checkPowerCut("now")
			}
		}},
	} {
		t.Run(name, func(t *testing.T) {
			got := failedCheck(t, func(w *World) {
				c.act(t, w.leader())
				w.reportLatentFault()
			})
			if id, _, _ := strings.Cut(got, " "); id != c.check {
				t.Errorf("reported by %q, want %q", got, c.check)
			}
		})
	}
}

// A lesson or a lab names the check that shows a bug's harm, so an earlier finding must not replace that check.
func TestVisibleHarmPrecedesLatentFault(t *testing.T) {
	w := newWorld(Options{Seed: 1, Nodes: 3, GoOn: true})
	w.build()
	defer w.close()
	w.nodes[0].checker.latent(checkWhole, "first")
	w.unsafe(checkLastCopy, 1, "second")
	w.reportLatentFault()
	if w.failure.Check != checkLastCopy {
		t.Errorf("the run reports %q, want %q", w.failure.Check, checkLastCopy)
	}
}
