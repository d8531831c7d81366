package main

var membershipProcedures = []procedure{{
	name:    "replace-failed",
	summary: "The leader dies and is removed; a new machine is added.",
	source:  kubernetesGuide,
	steps: func(t *trial) {
		t.boot(1, 2, 3)
		t.kill(1)
		t.remove(1, 2)
		t.join(2, 4)
	},
}, {
	name:    "replace-in-place",
	summary: "A member's data is moved away; the member is removed, and added with the same name and address.",
	source:  "https://github.com/openshift/openshift-docs/blob/main/modules/restore-replace-crashlooping-etcd-member.adoc",
	steps: func(t *trial) {
		t.boot(1, 2, 3)
		t.kill(3)
		t.shell("mv n3/data n3/old")
		t.remove(3, 1)
		t.join(1, 3)
	},
}, {
	name:    "replace-at-each-restart",
	summary: "A rolling restart in which a hook removes each member and deletes its data.",
	source:  "https://github.com/bitnami/charts/pull/1209",
	steps: func(t *trial) {
		t.boot(1, 2, 3)
		for _, n := range []int{3, 2, 1} {
			t.remove(n, n%3+1)
			t.join(n%3+1, n)
		}
	},
}, {
	name:    "replace-all-machines",
	summary: "Each member in turn is replaced by a new machine, which joins as a learner and is promoted.",
	source:  etcdReconfiguration,
	steps: func(t *trial) {
		t.boot(1, 2, 3)
		for n := 1; n <= 3; n++ {
			t.add(n+3, n, true)
			t.start(n + 3)
			t.promote(n+3, n)
			t.await(n + 3)
			t.remove(n, n+3)
		}
	},
}, {
	name:    "grow-and-shrink",
	summary: "A single member grows to three; then the first two are removed, and the last restarts.",
	source:  "https://github.com/patroni/patroni/issues/1269",
	steps: func(t *trial) {
		t.boot(1)
		t.join(1, 2, 3)
		t.remove(1, 3)
		t.remove(2, 3)
		t.restart(3)
	},
}, {
	name:    "boot-with-late-member",
	summary: "Two members of a new cluster serve before the third starts for the first time.",
	steps: func(t *trial) {
		t.configure(1, 2, 3)
		t.start(1, 2)
		t.write(1, kept)
		t.start(3)
		t.await(3)
		t.stop(1)
	},
}, {
	name:    "add-with-wrong-url",
	summary: "A single member adds a peer that never starts, and is recovered with `--force-new-cluster`.",
	source:  "https://github.com/etcd-io/etcd/issues/6420",
	steps: func(t *trial) {
		t.boot(1)
		t.add(2, 1, false)
		t.stop(1)
		t.force(1)
		t.join(1, 3)
	},
}, {
	name:    "removed-member-returns",
	summary: "A removed member starts with its old data beside the cluster; then it is wiped and added again.",
	source:  "https://github.com/etcd-io/etcd/issues/2676",
	steps: func(t *trial) {
		t.boot(1, 2, 3)
		t.stop(3)
		t.remove(3, 1)
		t.start(3)
		t.ignore(3)
		t.pause(holdTime)
		t.write(1, kept)
		t.stop(3)
		t.join(1, 3)
	},
}, {
	name:       "return-to-new-leader",
	summary:    "A member returns that was down while the present leader was added.",
	beyondEtcd: true,
	steps: func(t *trial) {
		t.set("strict-reconfig-check", "false", 1, 2, 3, 4)
		t.boot(1, 2, 3)
		t.stop(3)
		t.join(1, 4)
		t.moveLeader(4)
		t.write(4, kept)
		t.start(3)
	},
}, {
	name:       "return-to-complete-quorum",
	summary:    "A member returns that was down during a replacement; the quorum needs it and the new member.",
	beyondEtcd: true,
	steps: func(t *trial) {
		t.set("strict-reconfig-check", "false", 1, 2, 3, 4)
		t.boot(1, 2, 3)
		t.stop(3)
		t.join(1, 4)
		t.remove(2, 1)
		t.moveLeader(4)
		t.write(4, kept)
		t.kill(1)
		t.start(3)
	},
}}
