package main

// bootAndBackUp starts three members, saves a backup, and writes keys that a restore must remove.
func (t *trial) bootAndBackUp() {
	t.boot(1, 2, 3)
	t.backup(1)
	t.write(1, undone)
}

var restoreProcedures = []procedure{{
	name:    "restore-all",
	summary: "All members are stopped, and restored from one snapshot with a new token.",
	source:  etcdRecovery,
	steps: func(t *trial) {
		t.bootAndBackUp()
		t.stop(3, 2, 1)
		t.set("initial-cluster-token", "second", 1, 2, 3)
		for n := 1; n <= 3; n++ {
			t.restore(n)
		}
		t.set("initial-cluster", "", 1, 2, 3)
		t.start(1, 2, 3)
	},
}, {
	name:    "restore-twice",
	summary: "All members are restored twice from one snapshot, with the same token and `--bump-revision`.",
	steps: func(t *trial) {
		t.bootAndBackUp()
		for range 2 {
			t.write(1, undone)
			t.kill(1, 2, 3)
			for n := 1; n <= 3; n++ {
				t.restore(n, "--bump-revision=1000000000", "--mark-compacted")
			}
			t.start(1, 2, 3)
		}
	},
}, {
	name:    "restore-with-late-member",
	summary: "Two members are restored and serve. The third starts on its old data, and is restored afterwards.",
	steps: func(t *trial) {
		t.bootAndBackUp()
		t.stop(3, 2, 1)
		t.set("initial-cluster-token", "second", 1, 2, 3)
		t.restore(1)
		t.restore(2)
		t.start(1, 2, 3)
		t.write(1, kept)
		t.stop(3)
		t.restore(3)
		t.start(3)
	},
}, {
	name:    "restore-one-by-one",
	summary: "Each member in turn is stopped, restored with a new token and started, while the others run.",
	steps: func(t *trial) {
		t.bootAndBackUp()
		for n := 1; n <= 3; n++ {
			t.stop(n)
			t.set("initial-cluster-token", "second", n)
			t.restore(n)
			t.start(n)
			t.pause(holdTime)
		}
	},
}, {
	name:    "restore-beside-original",
	summary: "A snapshot is restored on three new machines with the same names and token, while the cluster runs.",
	source:  kubernetesGuide,
	steps: func(t *trial) {
		t.boot(1, 2, 3)
		t.backup(1)
		t.separate(t.member(1).keys.kept, 4, 5, 6)
		for n := 1; n <= 3; n++ {
			t.set("name", t.member(n).Name, n+3)
		}
		t.configure(4, 5, 6)
		for n := 4; n <= 6; n++ {
			t.restore(n)
		}
		t.start(4, 5, 6)
	},
}, {
	name:    "restore-with-other-flags",
	summary: "The only member is restored with a name and a peer URL that differ from those that it starts with.",
	source:  "https://github.com/etcd-io/website/issues/788",
	steps: func(t *trial) {
		t.boot(1)
		t.backup(1)
		t.write(1, undone)
		t.stop(1)
		other := t.newURL()
		t.restore(1, "--name=default", "--initial-advertise-peer-urls="+other, "--initial-cluster=default="+other)
		t.start(1)
	},
}, {
	name:    "restore-one-then-add",
	summary: "All members are stopped. One is restored alone and forced; the others are wiped and added.",
	source:  rke2Guide,
	steps: func(t *trial) {
		t.bootAndBackUp()
		t.stop(3, 2, 1)
		t.configure(1)
		t.restore(1)
		t.force(1)
		t.join(1, 2, 3)
	},
}, {
	name:    "restore-one-beside-quorum",
	summary: "One member is restored alone while the two others still serve; later they are wiped and added.",
	source:  "https://github.com/k3s-io/k3s/issues/3174",
	steps: func(t *trial) {
		t.bootAndBackUp()
		t.stop(1)
		t.configure(1)
		t.restore(1)
		t.start(1)
		t.pause(detectionTime)
		t.stop(2, 3)
		t.await(1)
		t.join(1, 2, 3)
	},
	exception: twoClusters,
	wayOut: func(t *trial) {
		t.stop(1, 2, 3)
		t.restore(1)
		t.start(1)
		t.await(1)
		t.join(1, 2, 3)
	},
}, {
	name:    "restore-from-database-file",
	summary: "Without a quorum, `member/snap/db` of the survivor is restored with `--skip-hash-check`.",
	source:  "https://www.talos.dev/v1.8/advanced/disaster-recovery/",
	steps: func(t *trial) {
		t.boot(1, 2, 3)
		t.kill(2, 3)
		t.stop(1)
		t.configure(1)
		t.shell("cp n1/data/member/snap/db %s", backupFile)
		t.restore(1, "--skip-hash-check")
		t.start(1)
	},
	exception: dataOutsideFolder,
	wayOut: func(t *trial) {
		t.command(t.bin.holdfast, "salvage", t.member(1).DataDir, backupFile)
		t.restore(1, "--skip-hash-check")
		t.start(1)
	},
}, {
	name:    "force-then-add",
	summary: "After the loss of two members, the survivor is forced; the others are wiped and added.",
	source:  rke2Guide,
	steps: func(t *trial) {
		t.boot(1, 2, 3)
		t.kill(2, 3)
		t.stop(1)
		t.force(1)
		t.join(1, 2, 3)
	},
}, {
	name:    "force-twice",
	summary: "A forced member gains two peers, loses them, and restarts with the flag still set.",
	steps: func(t *trial) {
		t.boot(1, 2, 3)
		t.kill(1, 2, 3)
		t.set("force-new-cluster", "true", 1)
		t.start(1)
		t.await(1)
		t.join(1, 2, 3)
		t.kill(1, 2, 3)
		t.start(1)
	},
	exception: leftoverForce,
	wayOut: func(t *trial) {
		t.stop(1)
		t.set("force-new-cluster", "", 1)
		t.start(1)
		t.pause(holdTime)
		t.stop(1)
		t.force(1)
	},
}, {
	name:    "force-beside-quorum",
	summary: "One member is forced while the two others still serve; later they are wiped and added.",
	steps: func(t *trial) {
		t.boot(1, 2, 3)
		t.stop(1)
		t.force(1)
		t.stop(2, 3)
		t.join(1, 2, 3)
	},
	exception: twoClusters,
	wayOut: func(t *trial) {
		t.stop(1, 2, 3)
		t.force(1)
		t.join(1, 2, 3)
	},
}, {
	name:    "force-then-others-return",
	summary: "The survivor is forced. The two others then boot with their old data, and are shut down.",
	steps: func(t *trial) {
		t.boot(1, 2, 3)
		t.kill(1, 2, 3)
		t.force(1)
		t.write(1, kept)
		t.start(2, 3)
		t.ignore(2, 3)
		t.pause(detectionTime)
		t.stop(2, 3)
	},
	exception: twoClusters,
	wayOut: func(t *trial) {
		t.stop(1)
		t.holdfast(1, "recover")
		t.start(1)
	},
}, {
	name:    "force-beside-survivor",
	summary: "One of two members is forced while the other still runs without a quorum; the other is then wiped and added.",
	source:  "https://github.com/rancher/rke2/issues/2857",
	steps: func(t *trial) {
		t.boot(1, 2)
		t.stop(1)
		t.ignore(2)
		t.force(1)
		t.write(1, kept)
		t.stop(2)
		t.join(1, 2)
	},
}}
