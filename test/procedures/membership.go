package procedures

import "github.com/holdfast-db/holdfast/test/runner"

var membershipProcedures = []procedure{{
	name:    "replace-failed",
	summary: "The leader dies and is removed; a new machine is added.",
	source:  kubernetesGuide,
	steps: func(t *runner.Trial) {
		t.Boot(1, 2, 3)
		t.Kill(1)
		t.Remove(1, 2)
		t.Join(2, 4)
	},
}, {
	name:    "replace-in-place",
	summary: "A member's data is moved away; the member is removed, and added with the same name and address.",
	source:  "https://github.com/openshift/openshift-docs/blob/main/modules/restore-replace-crashlooping-etcd-member.adoc",
	steps: func(t *runner.Trial) {
		t.Boot(1, 2, 3)
		t.Kill(3)
		t.Shell("mv n3/data n3/old")
		t.Remove(3, 1)
		t.Join(1, 3)
	},
}, {
	name:    "replace-at-each-restart",
	summary: "A rolling restart in which a hook removes each member and deletes its data.",
	source:  "https://github.com/bitnami/charts/pull/1209",
	steps: func(t *runner.Trial) {
		t.Boot(1, 2, 3)
		for _, n := range []int{3, 2, 1} {
			t.Remove(n, n%3+1)
			t.Join(n%3+1, n)
		}
	},
}, {
	name:    "replace-all-machines",
	summary: "Each member in turn is replaced by a new machine, which joins as a learner and is promoted.",
	source:  etcdReconfiguration,
	steps: func(t *runner.Trial) {
		t.Boot(1, 2, 3)
		for n := 1; n <= 3; n++ {
			t.Add(n+3, n, true)
			t.Start(n + 3)
			t.Promote(n+3, n)
			t.Await(n + 3)
			t.Remove(n, n+3)
		}
	},
}, {
	name:    "grow-and-shrink",
	summary: "A single member grows to three; then the first two are removed, and the last restarts.",
	source:  "https://github.com/patroni/patroni/issues/1269",
	steps: func(t *runner.Trial) {
		t.Boot(1)
		t.Join(1, 2, 3)
		t.Remove(1, 3)
		t.Remove(2, 3)
		t.Restart(3)
	},
}, {
	name:    "boot-without-member",
	summary: "Only two of a new cluster's three members start.",
	steps: func(t *runner.Trial) {
		t.Configure(1, 2, 3)
		t.Start(1, 2)
	},
	exception: missingFounder,
	wayOut: func(t *runner.Trial) {
		t.Stop(1, 2)
		t.Configure(1, 2)
		t.Start(1, 2)
		t.Write(1, runner.Kept)
		t.Join(1, 3)
	},
}, {
	name:    "boot-with-late-member",
	summary: "The third member of a new cluster starts long after the others.",
	steps: func(t *runner.Trial) {
		t.Configure(1, 2, 3)
		t.Start(1, 2)
		t.Pause(detectionTime)
		t.Start(3)
		t.Await(1, 2, 3)
		t.Write(1, runner.Kept)
		t.Stop(1)
	},
}, {
	name:    "add-with-wrong-url",
	summary: "A single member adds a peer that never starts, and is recovered with `--force-new-cluster`.",
	source:  "https://github.com/etcd-io/etcd/issues/6420",
	steps: func(t *runner.Trial) {
		t.Boot(1)
		t.Add(2, 1, false)
		t.Stop(1)
		t.Force(1)
		t.Join(1, 3)
	},
}, {
	name:    "removed-member-returns",
	summary: "A removed member starts with its old data beside the cluster; then it is wiped and added again.",
	source:  "https://github.com/etcd-io/etcd/issues/2676",
	steps: func(t *runner.Trial) {
		t.Boot(1, 2, 3)
		t.Stop(3)
		t.Remove(3, 1)
		t.Start(3)
		t.Ignore(3)
		t.Pause(runner.HoldTime)
		t.Write(1, runner.Kept)
		t.Stop(3)
		t.Join(1, 3)
	},
}, {
	name:       "return-to-new-leader",
	summary:    "A member returns that was down while the present leader was added.",
	beyondEtcd: true,
	steps: func(t *runner.Trial) {
		t.Set("strict-reconfig-check", "false", 1, 2, 3, 4)
		t.Boot(1, 2, 3)
		t.Stop(3)
		t.Join(1, 4)
		t.MoveLeader(4)
		t.Write(4, runner.Kept)
		t.Start(3)
	},
}, {
	name:       "return-to-complete-quorum",
	summary:    "A member returns that was down during a replacement; the quorum needs it and the new member.",
	beyondEtcd: true,
	steps: func(t *runner.Trial) {
		t.Set("strict-reconfig-check", "false", 1, 2, 3, 4)
		t.Boot(1, 2, 3)
		t.Stop(3)
		t.Join(1, 4)
		t.Remove(2, 1)
		t.MoveLeader(4)
		t.Write(4, runner.Kept)
		t.Kill(1)
		t.Start(3)
	},
}}
