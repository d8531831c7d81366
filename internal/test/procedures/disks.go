package main

import (
	"io/fs"
	"os"
	"slices"
	"time"
)

// snapshotDisk copies the data directory of a running member atomically, as a volume snapshot does.
func (t *trial) snapshotDisk(n int) {
	t.must("pause the member", t.member(n).Pause())
	t.shell("cp -a n%d/data n%[1]d/image", n)
	t.must("resume the member", t.member(n).Resume())
}

// revert replaces the data directories of stopped members with their images.
func (t *trial) revert(ns ...int) {
	for _, n := range ns {
		t.shell("rm -rf n%d/data; mv n%[1]d/image n%[1]d/data", n)
	}
}

// revertToStaggeredSnapshots takes snapshots of three disks in this order, between writes, and reverts all of them.
func (t *trial) revertToStaggeredSnapshots(order ...int) {
	t.boot(1, 2, 3)
	for _, n := range order {
		t.snapshotDisk(n)
		t.write(1, losable)
		t.pause(time.Second)
	}
	t.write(1, undone)
	t.kill(1, 2, 3)
	t.revert(1, 2, 3)
}

// files returns the files in a member's data directory, in name order.
func (t *trial) files(n int) (names []string) {
	t.must("list files", fs.WalkDir(os.DirFS(t.member(n).DataDir), ".", func(name string, entry fs.DirEntry, err error) error {
		if err == nil && !entry.IsDir() {
			names = append(names, name)
		}
		return err
	}))
	return names
}

// holdfast runs a Holdfast command on a stopped member's data directory.
func (t *trial) holdfast(n int, args ...string) {
	t.command(t.bin.holdfast, append(args, t.member(n).DataDir)...)
}

var diskProcedures = []procedure{{
	name:       "snapshots-newest-first",
	summary:    "All disks return to volume snapshots taken a second apart; the newest disk starts first.",
	source:     kubernetesGuide,
	beyondEtcd: true,
	steps: func(t *trial) {
		t.revertToStaggeredSnapshots(3, 2, 1)
		t.start(1)
		t.pause(holdTime)
		t.start(2, 3)
	},
}, {
	name:       "snapshots-together",
	summary:    "The same, but the leader's snapshot is the oldest, and all members start together.",
	beyondEtcd: true,
	steps: func(t *trial) {
		t.revertToStaggeredSnapshots(1, 2, 3)
		t.start(1, 2, 3)
	},
}, {
	name:    "snapshots-newest-last",
	summary: "Two older disks accept writes before the newest starts. Only those two members must serve.",
	steps: func(t *trial) {
		t.boot(1, 2, 3)
		t.snapshotDisk(2)
		t.snapshotDisk(3)
		t.write(1, losable)
		t.snapshotDisk(1)
		t.kill(1, 2, 3)
		t.revert(1, 2, 3)
		t.start(2, 3)
		t.write(2, kept)
		t.start(1)
		t.ignore(1)
		t.pause(detectionTime)
	},
}, {
	name:    "snapshots-one-missing",
	summary: "All disks return to snapshots taken a second apart, and the oldest never starts.",
	steps: func(t *trial) {
		t.revertToStaggeredSnapshots(3, 2, 1)
		t.start(1, 2)
	},
	exception: forgetfulMajority,
	wayOut: func(t *trial) {
		t.stop(2, 1)
		t.holdfast(1, "recover")
		t.start(1)
		t.await(1)
		t.holdfast(2, "recover", "--set-aside")
		t.start(2)
	},
}, {
	name:       "snapshots-across-restarts",
	summary:    "All disks return to volume snapshots between which the members restarted.",
	beyondEtcd: true,
	steps: func(t *trial) {
		t.boot(1, 2, 3)
		for n := 1; n <= 3; n++ {
			t.snapshotDisk(n)
			t.restart(1, 2, 3)
			t.write(1, losable)
		}
		t.kill(1, 2, 3)
		t.revert(1, 2, 3)
		t.start(1, 2, 3)
	},
}, {
	name:       "snapshots-twice",
	summary:    "All disks return to the same volume snapshots a second time, after the cluster has served.",
	beyondEtcd: true,
	steps: func(t *trial) {
		t.revertToStaggeredSnapshots(3, 2, 1)
		t.shell("for n in n1 n2 n3; do cp -a $n/data $n/image; done")
		t.start(1, 2, 3)
		t.write(1, undone)
		t.kill(1, 2, 3)
		t.revert(1, 2, 3)
		t.start(1, 2, 3)
	},
}, {
	name:       "snapshots-of-two-disks",
	summary:    "After a full stop, two disks return to volume snapshots, and the third is current.",
	beyondEtcd: true,
	steps: func(t *trial) {
		t.boot(1, 2, 3)
		t.snapshotDisk(2)
		t.snapshotDisk(3)
		t.write(1, kept)
		t.stop(3, 2, 1)
		t.revert(2, 3)
		t.start(1, 2, 3)
	},
}, {
	name:    "snapshots-while-stopped",
	summary: "All disks return to copies that were made during a full stop.",
	steps: func(t *trial) {
		t.boot(1, 2, 3)
		t.stop(3, 2, 1)
		t.shell("for n in n1 n2 n3; do cp -a $n/data $n/image; done")
		t.start(1, 2, 3)
		t.write(1, undone)
		t.kill(1, 2, 3)
		t.revert(1, 2, 3)
		t.start(1, 2, 3)
	},
}, {
	name:       "snapshot-of-one-disk",
	summary:    "One follower returns to a volume snapshot while the others run.",
	beyondEtcd: true,
	steps: func(t *trial) {
		t.boot(1, 2, 3)
		t.snapshotDisk(3)
		t.write(3, kept)
		t.kill(3)
		t.revert(3)
		t.start(3)
	},
}, {
	name:       "wipe-one-disk",
	summary:    "One follower restarts with an empty data directory and unchanged flags.",
	source:     "https://github.com/etcd-io/etcd/issues/7533",
	beyondEtcd: true,
	steps: func(t *trial) {
		t.boot(1, 2, 3)
		t.stop(3)
		t.wipe(3)
		t.start(3)
	},
}, {
	name:    "wipe-majority",
	summary: "After a full stop, two members start empty with `--initial-cluster-state=existing`.",
	steps: func(t *trial) {
		t.boot(1, 2, 3)
		t.stop(3, 2, 1)
		t.wipe(2, 3)
		t.set("initial-cluster-state", "existing", 1, 2, 3)
		t.start(1)
		t.pause(holdTime)
		t.start(2)
		t.pause(detectionTime)
		t.start(3)
	},
	exception: forgetfulMajority,
	wayOut: func(t *trial) {
		t.stop(3, 2, 1)
		t.holdfast(1, "recover")
		t.start(1)
		t.await(1)
		t.start(2, 3)
	},
}, {
	name:    "wipe-all-disks",
	summary: "All members are stopped, emptied and started, to reset the cluster.",
	source:  "https://github.com/patroni/patroni/issues/1216",
	steps: func(t *trial) {
		t.boot(1, 2, 3)
		t.write(1, undone)
		t.stop(3, 2, 1)
		t.shell("rm -r n1/data/* n2/data/* n3/data/*")
		t.separate(nil, 1, 2, 3)
		t.start(1, 2, 3)
	},
}, {
	name:    "purge-snap-directory",
	summary: "A follower restarts without `member/snap`.",
	source:  etcdGuide + "v3.5/op-guide/data_corruption.md",
	steps: func(t *trial) {
		t.boot(1, 2, 3)
		t.stop(3)
		t.shell("rm -rf n3/data/member/snap")
		t.set("initial-cluster-state", "existing", 3)
		t.start(3)
	},
}, {
	name:    "move-to-new-disk",
	summary: "Each member's data in turn is copied without its file times, and replaced by a symbolic link.",
	steps: func(t *trial) {
		t.boot(1, 2, 3)
		for n := 1; n <= 3; n++ {
			t.stop(n)
			t.shell("cd n%d; cp -r data disk; rm -r data; ln -s disk data", n)
			t.start(n)
			t.await(n)
		}
	},
}, {
	name:    "clone-to-staging",
	summary: "A copy of one disk starts with a new name, a new address and `--force-new-cluster` beside the cluster.",
	source:  "https://github.com/kcp-dev/kcp/pull/1250",
	steps: func(t *trial) {
		t.boot(1, 2, 3)
		t.stop(3)
		t.shell("cp -a n3/data n4/data")
		t.restart(3)
		t.separate(t.member(1).keys.kept, 4)
		t.configure(4)
		t.force(4)
	},
}, {
	name:    "chown-after-migration",
	summary: "After an import into etcd's data directory, the group and mode of all files are set, as by a pod's `fsGroup`.",
	steps: func(t *trial) {
		m := t.member(1)
		m.SetBinary(t.bin.etcd)
		t.boot(1)
		t.stop(1)
		if t.server == holdfast {
			t.command(t.bin.holdfast, slices.Concat([]string{"import", "n1/data/member/snap/db", "--skip-hash-check"}, m.identity())...)
			m.SetBinary(t.bin.holdfast)
		}
		t.start(1)
		t.write(1, kept)
		t.stop(1)
		t.shell("chgrp -R $(id -g) n1/data; chmod -R g+rw n1/data")
		t.start(1)
	},
}, {
	name:    "copy-file-by-file",
	summary: "The only member starts on a copy that was made file by file, between writes.",
	steps: func(t *trial) {
		t.boot(1)
		t.shell("mkdir -m 700 n1/image")
		for _, file := range t.files(1) {
			t.shell("cd n1/data; if [ -e '%s' ]; then cp -a --parents '%[1]s' ../image; fi", file)
			t.write(1, losable)
			t.pause(500 * time.Millisecond)
		}
		t.stop(1)
		t.revert(1)
		t.start(1)
	},
	exception: mixedFiles,
	wayOut: func(t *trial) {
		t.stop(1)
		t.holdfast(1, "recover", "--accept-loss")
		t.start(1)
	},
}, {
	name:    "copy-member-folder",
	summary: "The only member moves to a new disk, to which only the folder `member` is copied.",
	steps: func(t *trial) {
		t.boot(1)
		t.stop(1)
		t.shell("cd n1; mv data image; mkdir -m 700 data; cp -a image/member data")
		t.start(1)
	},
	exception: dataOutsideFolder,
	wayOut: func(t *trial) {
		t.stop(1)
		t.revert(1)
		t.start(1)
	},
}, {
	name:    "copy-over-newer-files",
	summary: "To roll back an upgrade of the only member, `member` is removed, and a saved directory is copied over the rest.",
	steps: func(t *trial) {
		t.boot(1)
		t.snapshotDisk(1)
		t.write(1, undone)
		t.restart(1)
		t.write(1, undone)
		t.stop(1)
		t.shell("rm -r n1/data/member; cp -r n1/image/. n1/data")
		t.start(1)
	},
	exception: mixedFiles,
	wayOut: func(t *trial) {
		t.stop(1)
		t.shell("mv n1/data n1/mixed; mv n1/image n1/data")
		t.start(1)
	},
}}
