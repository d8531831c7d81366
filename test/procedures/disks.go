package procedures

import (
	"io/fs"
	"os"
	"slices"
	"time"

	"github.com/holdfast-db/holdfast/test/runner"
)

// snapshotDisk copies the data directory of a running member atomically, as a volume snapshot does.
func snapshotDisk(t *runner.Trial, n int) {
	t.Must("pause the member", t.Member(n).Pause())
	t.Shell("cp -a n%d/data n%[1]d/image", n)
	t.Must("resume the member", t.Member(n).Resume())
}

// revert replaces the data directories of stopped members with their images.
func revert(t *runner.Trial, ns ...int) {
	for _, n := range ns {
		t.Shell("rm -rf n%d/data; mv n%[1]d/image n%[1]d/data", n)
	}
}

// revertToStaggeredSnapshots takes snapshots of three disks in this order, between writes, and reverts all of them.
func revertToStaggeredSnapshots(t *runner.Trial, order ...int) {
	t.Boot(1, 2, 3)
	for _, n := range order {
		snapshotDisk(t, n)
		t.Write(1, runner.Losable)
		t.Pause(time.Second)
	}
	t.Write(1, runner.Undone)
	t.Kill(1, 2, 3)
	revert(t, 1, 2, 3)
}

// files returns the files in a member's data directory, in name order.
func files(t *runner.Trial, n int) (names []string) {
	t.Must("list files", fs.WalkDir(os.DirFS(t.Member(n).DataDir), ".", func(name string, entry fs.DirEntry, err error) error {
		if err == nil && !entry.IsDir() {
			names = append(names, name)
		}
		return err
	}))
	return names
}

// holdfast runs a Holdfast command on a stopped member's data directory.
func holdfast(t *runner.Trial, n int, args ...string) {
	t.Command(t.Bin.Holdfast, append(args, t.Member(n).DataDir)...)
}

// recoverFrom returns the manual's steps after a loss of quorum, for members that all run or wait.
func recoverFrom(best int, others ...int) func(*runner.Trial) {
	return func(t *runner.Trial) {
		t.Stop(append(others, best)...)
		holdfast(t, best, "recover", "--accept-loss")
		t.Start(best)
		t.Await(best)
		for _, n := range others {
			holdfast(t, n, "recover", "--set-aside")
		}
		t.Start(others...)
	}
}

var diskProcedures = []procedure{{
	name:       "snapshots-newest-first",
	summary:    "All disks return to volume snapshots taken a second apart; the newest disk starts first.",
	source:     kubernetesGuide,
	beyondEtcd: true,
	steps: func(t *runner.Trial) {
		revertToStaggeredSnapshots(t, 3, 2, 1)
		t.Start(1)
		t.Pause(runner.HoldTime)
		t.Start(2, 3)
	},
	exception: forgetfulMajority,
	wayOut:    recoverFrom(1, 2, 3),
}, {
	name:       "snapshots-together",
	summary:    "The same, but the leader's snapshot is the oldest, and all members start together.",
	beyondEtcd: true,
	steps: func(t *runner.Trial) {
		revertToStaggeredSnapshots(t, 1, 2, 3)
		t.Start(1, 2, 3)
	},
	exception: forgetfulMajority,
	wayOut:    recoverFrom(3, 1, 2),
}, {
	name:    "snapshots-newest-last",
	summary: "Two older disks accept writes before the newest starts. Only those two members must serve.",
	steps: func(t *runner.Trial) {
		t.Boot(1, 2, 3)
		snapshotDisk(t, 2)
		snapshotDisk(t, 3)
		t.Write(1, runner.Losable)
		snapshotDisk(t, 1)
		t.Kill(1, 2, 3)
		revert(t, 1, 2, 3)
		t.Start(2, 3)
		t.Write(2, runner.Kept)
		t.Start(1)
		t.Ignore(1)
		t.Pause(detectionTime)
	},
}, {
	name:    "snapshots-one-missing",
	summary: "All disks return to snapshots taken a second apart, and the oldest never starts.",
	steps: func(t *runner.Trial) {
		revertToStaggeredSnapshots(t, 3, 2, 1)
		t.Start(1, 2)
	},
	exception: forgetfulMajority,
	wayOut:    recoverFrom(1, 2),
}, {
	name:       "snapshots-across-restarts",
	summary:    "All disks return to volume snapshots between which the members restarted.",
	beyondEtcd: true,
	steps: func(t *runner.Trial) {
		t.Boot(1, 2, 3)
		for n := 1; n <= 3; n++ {
			snapshotDisk(t, n)
			t.Restart(1, 2, 3)
			t.Write(1, runner.Losable)
		}
		t.Kill(1, 2, 3)
		revert(t, 1, 2, 3)
		t.Start(1, 2, 3)
	},
	exception: forgetfulMajority,
	wayOut:    recoverFrom(3, 1, 2),
}, {
	name:       "snapshots-twice",
	summary:    "All disks return to the same volume snapshots a second time, after the cluster has served.",
	beyondEtcd: true,
	steps: func(t *runner.Trial) {
		revertToStaggeredSnapshots(t, 3, 2, 1)
		t.Shell("for n in n1 n2 n3; do cp -a $n/data $n/image; done")
		t.Start(1, 2, 3)
		if t.Server == runner.Holdfast {
			recoverFrom(1, 2, 3)(t)
		}
		t.Write(1, runner.Undone)
		t.Kill(1, 2, 3)
		revert(t, 1, 2, 3)
		t.Start(1, 2, 3)
	},
	exception: forgetfulMajority,
	wayOut:    recoverFrom(1, 2, 3),
}, {
	name:       "snapshots-of-two-disks",
	summary:    "After a full stop, two disks return to volume snapshots, and the third is current.",
	beyondEtcd: true,
	steps: func(t *runner.Trial) {
		t.Boot(1, 2, 3)
		snapshotDisk(t, 2)
		snapshotDisk(t, 3)
		t.Write(1, runner.Kept)
		t.Stop(3, 2, 1)
		revert(t, 2, 3)
		t.Start(1, 2, 3)
	},
	exception: forgetfulMajority,
	wayOut:    recoverFrom(1, 2, 3),
}, {
	name:    "snapshots-while-stopped",
	summary: "All disks return to copies that were made during a full stop.",
	steps: func(t *runner.Trial) {
		t.Boot(1, 2, 3)
		t.Stop(3, 2, 1)
		t.Shell("for n in n1 n2 n3; do cp -a $n/data $n/image; done")
		t.Start(1, 2, 3)
		t.Write(1, runner.Undone)
		t.Kill(1, 2, 3)
		revert(t, 1, 2, 3)
		t.Start(1, 2, 3)
	},
}, {
	name:       "snapshot-of-one-disk",
	summary:    "One follower returns to a volume snapshot while the others run.",
	beyondEtcd: true,
	steps: func(t *runner.Trial) {
		t.Boot(1, 2, 3)
		snapshotDisk(t, 3)
		t.Write(3, runner.Kept)
		t.Kill(3)
		revert(t, 3)
		t.Start(3)
	},
}, {
	name:       "wipe-one-disk",
	summary:    "One follower restarts with an empty data directory and unchanged flags.",
	source:     "https://github.com/etcd-io/etcd/issues/7533",
	beyondEtcd: true,
	steps: func(t *runner.Trial) {
		t.Boot(1, 2, 3)
		t.Stop(3)
		t.Wipe(3)
		t.Start(3)
	},
}, {
	name:    "wipe-majority",
	summary: "After a full stop, two members start empty with `--initial-cluster-state=existing`.",
	steps: func(t *runner.Trial) {
		t.Boot(1, 2, 3)
		t.Stop(3, 2, 1)
		t.Wipe(2, 3)
		t.Set("initial-cluster-state", "existing", 1, 2, 3)
		t.Start(1)
		t.Pause(runner.HoldTime)
		t.Start(2)
		t.Pause(detectionTime)
		t.Start(3)
	},
	exception: forgetfulMajority,
	wayOut: func(t *runner.Trial) {
		t.Stop(3, 2, 1)
		holdfast(t, 1, "recover")
		t.Start(1)
		t.Await(1)
		t.Start(2, 3)
	},
}, {
	name:    "wipe-all-disks",
	summary: "All members are stopped, emptied and started, to reset the cluster.",
	source:  "https://github.com/patroni/patroni/issues/1216",
	steps: func(t *runner.Trial) {
		t.Boot(1, 2, 3)
		t.Write(1, runner.Undone)
		t.Stop(3, 2, 1)
		t.Shell("rm -r n1/data/* n2/data/* n3/data/*")
		t.Separate(nil, 1, 2, 3)
		t.Start(1, 2, 3)
	},
}, {
	name:    "purge-snap-directory",
	summary: "A follower restarts without `member/snap`.",
	source:  etcdGuide + "v3.5/op-guide/data_corruption.md",
	steps: func(t *runner.Trial) {
		t.Boot(1, 2, 3)
		t.Stop(3)
		t.Shell("rm -rf n3/data/member/snap")
		t.Set("initial-cluster-state", "existing", 3)
		t.Start(3)
	},
}, {
	name:    "move-to-new-disk",
	summary: "Each member's data in turn is copied without its file times, and replaced by a symbolic link.",
	steps: func(t *runner.Trial) {
		t.Boot(1, 2, 3)
		for n := 1; n <= 3; n++ {
			t.Stop(n)
			t.Shell("cd n%d; cp -r data disk; rm -r data; ln -s disk data", n)
			t.Start(n)
			t.Await(n)
		}
	},
}, {
	name:    "clone-to-staging",
	summary: "A copy of one disk starts with a new name, a new address and `--force-new-cluster` beside the cluster.",
	source:  "https://github.com/kcp-dev/kcp/pull/1250",
	steps: func(t *runner.Trial) {
		t.Boot(1, 2, 3)
		t.Stop(3)
		t.Shell("cp -a n3/data n4/data")
		t.Restart(3)
		t.Separate(t.Member(1).Kept(), 4)
		t.Configure(4)
		t.Force(4)
	},
}, {
	name:    "chown-after-migration",
	summary: "After an import into etcd's data directory, the group and mode of all files are set, as by a pod's `fsGroup`.",
	steps: func(t *runner.Trial) {
		m := t.Member(1)
		m.SetBinary(t.Bin.Etcd)
		t.Boot(1)
		t.Stop(1)
		if t.Server == runner.Holdfast {
			t.Command(t.Bin.Holdfast, slices.Concat([]string{"import", "n1/data/member/snap/db", "--skip-hash-check"}, m.Identity())...)
			m.SetBinary(t.Bin.Holdfast)
		}
		t.Start(1)
		t.Write(1, runner.Kept)
		t.Stop(1)
		t.Shell("chgrp -R $(id -g) n1/data; chmod -R g+rw n1/data")
		t.Start(1)
	},
}, {
	name:    "copy-file-by-file",
	summary: "The only member starts on a copy that was made file by file, between writes.",
	steps: func(t *runner.Trial) {
		t.Boot(1)
		t.Shell("mkdir -m 700 n1/image")
		for _, file := range files(t, 1) {
			t.Shell("cd n1/data; if [ -e '%s' ]; then cp -a --parents '%[1]s' ../image; fi", file)
			t.Write(1, runner.Losable)
			t.Pause(500 * time.Millisecond)
		}
		t.Stop(1)
		revert(t, 1)
		t.Start(1)
	},
	exception: mixedFiles,
	wayOut: func(t *runner.Trial) {
		t.Stop(1)
		holdfast(t, 1, "recover", "--accept-loss")
		t.Start(1)
	},
}, {
	name:    "copy-member-folder",
	summary: "The only member moves to a new disk, to which only the folder `member` is copied.",
	steps: func(t *runner.Trial) {
		t.Boot(1)
		t.Stop(1)
		t.Shell("cd n1; mv data image; mkdir -m 700 data; cp -a image/member data")
		t.Start(1)
	},
}, {
	name:    "copy-over-newer-files",
	summary: "To roll back an upgrade of the only member, `member` is removed, and a saved directory is copied over the rest.",
	steps: func(t *runner.Trial) {
		t.Boot(1)
		snapshotDisk(t, 1)
		t.Write(1, runner.Undone)
		t.Restart(1)
		t.Write(1, runner.Undone)
		t.Stop(1)
		t.Shell("rm -r n1/data/member; cp -r n1/image/. n1/data")
		t.Start(1)
	},
}}
