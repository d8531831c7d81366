package procedures

import "github.com/holdfast-db/holdfast/test/runner"

// bootAndBackUp starts three members, saves a backup, and writes keys that a restore must remove.
func bootAndBackUp(t *runner.Trial) {
	t.Boot(1, 2, 3)
	t.Backup(1)
	t.Write(1, runner.Undone)
}

var restoreProcedures = []procedure{{
	name:    "restore-all",
	summary: "All members are stopped, and restored from one snapshot with a new token.",
	source:  etcdRecovery,
	steps: func(t *runner.Trial) {
		bootAndBackUp(t)
		t.Stop(3, 2, 1)
		t.Set("initial-cluster-token", "second", 1, 2, 3)
		for n := 1; n <= 3; n++ {
			t.Restore(n)
		}
		t.Set("initial-cluster", "", 1, 2, 3)
		t.Start(1, 2, 3)
	},
}, {
	name:    "restore-twice",
	summary: "All members are restored twice from one snapshot, with the same token and `--bump-revision`.",
	steps: func(t *runner.Trial) {
		bootAndBackUp(t)
		for range 2 {
			t.Write(1, runner.Undone)
			t.Kill(1, 2, 3)
			for n := 1; n <= 3; n++ {
				t.Restore(n, "--bump-revision=1000000000", "--mark-compacted")
			}
			t.Start(1, 2, 3)
		}
	},
}, {
	name:    "restore-with-late-member",
	summary: "Two members are restored and serve. The third starts on its old data, and is restored afterwards.",
	steps: func(t *runner.Trial) {
		bootAndBackUp(t)
		t.Stop(3, 2, 1)
		t.Set("initial-cluster-token", "second", 1, 2, 3)
		t.Restore(1)
		t.Restore(2)
		t.Start(1, 2, 3)
		t.Write(1, runner.Kept)
		t.Stop(3)
		t.Restore(3)
		t.Start(3)
	},
}, {
	name:    "restore-one-by-one",
	summary: "Each member in turn is stopped, restored with a new token and started, while the others run.",
	steps: func(t *runner.Trial) {
		bootAndBackUp(t)
		for n := 1; n <= 3; n++ {
			t.Stop(n)
			t.Set("initial-cluster-token", "second", n)
			t.Restore(n)
			t.Start(n)
			t.Pause(runner.HoldTime)
		}
	},
}, {
	name:    "restore-beside-original",
	summary: "A snapshot is restored on three new machines with the same names and token, while the cluster runs.",
	source:  kubernetesGuide,
	steps: func(t *runner.Trial) {
		t.Boot(1, 2, 3)
		t.Backup(1)
		t.Separate(t.Member(1).Kept(), 4, 5, 6)
		for n := 1; n <= 3; n++ {
			t.Set("name", t.Member(n).Name, n+3)
		}
		t.Configure(4, 5, 6)
		for n := 4; n <= 6; n++ {
			t.Restore(n)
		}
		t.Start(4, 5, 6)
	},
}, {
	name:    "restore-with-other-flags",
	summary: "The only member is restored with a name and a peer URL that differ from those that it starts with.",
	source:  "https://github.com/etcd-io/website/issues/788",
	steps: func(t *runner.Trial) {
		t.Boot(1)
		t.Backup(1)
		t.Write(1, runner.Undone)
		t.Stop(1)
		other := t.NewURL()
		t.Restore(1, "--name=default", "--initial-advertise-peer-urls="+other, "--initial-cluster=default="+other)
		t.Start(1)
	},
}, {
	name:    "restore-one-then-add",
	summary: "All members are stopped. One is restored alone and forced; the others are wiped and added.",
	source:  rke2Guide,
	steps: func(t *runner.Trial) {
		bootAndBackUp(t)
		t.Stop(3, 2, 1)
		t.Configure(1)
		t.Restore(1)
		t.Force(1)
		t.Join(1, 2, 3)
	},
}, {
	name:    "restore-one-beside-quorum",
	summary: "One member is restored alone while the two others still serve; later they are wiped and added.",
	source:  "https://github.com/k3s-io/k3s/issues/3174",
	steps: func(t *runner.Trial) {
		bootAndBackUp(t)
		t.Stop(1)
		t.Configure(1)
		t.Restore(1)
		t.Start(1)
		t.Pause(detectionTime)
		t.Stop(2, 3)
		t.Await(1)
		t.Join(1, 2, 3)
	},
	exception: twoClusters,
	wayOut: func(t *runner.Trial) {
		t.Stop(1, 2, 3)
		t.Restore(1)
		t.Start(1)
		t.Await(1)
		t.Join(1, 2, 3)
	},
}, {
	name:    "restore-from-database-file",
	summary: "Without a quorum, `member/snap/db` of the survivor is restored with `--skip-hash-check`.",
	source:  "https://www.talos.dev/v1.8/advanced/disaster-recovery/",
	steps: func(t *runner.Trial) {
		t.Boot(1, 2, 3)
		t.Kill(2, 3)
		t.Stop(1)
		t.Configure(1)
		t.Shell("cp n1/data/member/snap/db %s", runner.BackupFile)
		t.Restore(1, "--skip-hash-check")
		t.Start(1)
	},
	exception: noDatabaseFile,
	wayOut: func(t *runner.Trial) {
		t.Command(t.Bin.Holdfast, "salvage", t.Member(1).DataDir, runner.BackupFile)
		t.Restore(1, "--skip-hash-check")
		t.Start(1)
	},
}, {
	name:    "force-then-add",
	summary: "After the loss of two members, the survivor is forced; the others are wiped and added.",
	source:  rke2Guide,
	steps: func(t *runner.Trial) {
		t.Boot(1, 2, 3)
		t.Kill(2, 3)
		t.Stop(1)
		t.Force(1)
		t.Join(1, 2, 3)
	},
}, {
	name:    "force-twice",
	summary: "A forced member gains two peers, loses them, and restarts with the flag still set.",
	steps: func(t *runner.Trial) {
		t.Boot(1, 2, 3)
		t.Kill(1, 2, 3)
		t.Set("force-new-cluster", "true", 1)
		t.Start(1)
		t.Await(1)
		t.Join(1, 2, 3)
		t.Kill(1, 2, 3)
		t.Start(1)
	},
	exception: leftoverForce,
	wayOut: func(t *runner.Trial) {
		t.Stop(1)
		t.Set("force-new-cluster", "", 1)
		t.Start(1)
		t.Pause(runner.HoldTime)
		t.Stop(1)
		t.Force(1)
	},
}, {
	name:    "force-beside-quorum",
	summary: "One member is forced while the two others still serve; later they are wiped and added.",
	steps: func(t *runner.Trial) {
		t.Boot(1, 2, 3)
		t.Stop(1)
		t.Force(1)
		t.Stop(2, 3)
		t.Join(1, 2, 3)
	},
	exception: twoClusters,
	wayOut: func(t *runner.Trial) {
		t.Stop(1, 2, 3)
		t.Set("force-failover-id", "after-refusal", 1)
		t.Force(1)
		t.Join(1, 2, 3)
	},
}, {
	name:    "force-then-others-return",
	summary: "The survivor is forced. The two others then boot with their old data, and are shut down.",
	steps: func(t *runner.Trial) {
		t.Boot(1, 2, 3)
		t.Kill(1, 2, 3)
		t.Force(1)
		t.Write(1, runner.Kept)
		t.Start(2, 3)
		t.Ignore(2, 3)
		t.Pause(detectionTime)
		t.Stop(2, 3)
	},
	exception: twoClusters,
	wayOut: func(t *runner.Trial) {
		t.Stop(1)
		holdfast(t, 1, "recover")
		t.Start(1)
	},
}, {
	name:    "force-beside-survivor",
	summary: "One of two members is forced while the other still runs without a quorum; the other is then wiped and added.",
	source:  "https://github.com/rancher/rke2/issues/2857",
	steps: func(t *runner.Trial) {
		t.Boot(1, 2)
		t.Stop(1)
		t.Ignore(2)
		t.Force(1)
		t.Write(1, runner.Kept)
		t.Stop(2)
		t.Join(1, 2)
	},
}}
