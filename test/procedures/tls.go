package procedures

import "github.com/holdfast-db/holdfast/test/runner"

var tlsProcedures = []procedure{{
	name:    "https-one-by-one",
	summary: "With certificates installed, each member in turn gets an https peer URL and restarts.",
	steps: func(t *runner.Trial) {
		t.InstallCertificates(true, 1, 2, 3)
		t.Boot(1, 2, 3)
		for n := 1; n <= 3; n++ {
			move(t, n, runner.HTTPS(t.PeerURL(n)))
		}
	},
}, {
	name:    "https-update-first",
	summary: "Members restart with certificates, all peer URLs are updated to https, and only then do the listeners change.",
	source:  "https://github.com/coreos/docs/blob/master/etcd/etcd-live-http-to-https-migration.md",
	steps: func(t *runner.Trial) {
		t.Boot(1, 2, 3)
		t.InstallCertificates(true, 1, 2, 3)
		t.Restart(1, 2, 3)
		t.MoveLeader(1)
		for _, n := range []int{3, 2, 1} {
			t.SetPeerURL(n, runner.HTTPS(t.PeerURL(n)))
			t.Update(n, 1)
		}
		for n := 1; n <= 3; n++ {
			t.Stop(n)
			t.Start(n)
		}
	},
}, {
	name:    "https-restart-first",
	summary: "Each member in turn restarts with an https listener, and registers the URL once it serves.",
	steps: func(t *runner.Trial) {
		t.InstallCertificates(true, 1, 2, 3)
		t.Boot(1, 2, 3)
		for n := 1; n <= 3; n++ {
			t.SetPeerURL(n, runner.HTTPS(t.PeerURL(n)))
			t.Restart(n)
			t.Update(n, n)
		}
	},
}, {
	name:    "peer-auto-tls",
	summary: "A cluster with self-signed peer certificates replaces a member.",
	steps: func(t *runner.Trial) {
		for n := 1; n <= 3; n++ {
			t.Set("peer-auto-tls", "true", n)
			t.SetPeerURL(n, runner.HTTPS(t.PeerURL(n)))
		}
		t.Boot(1, 2, 3)
		t.Remove(3, 1)
		t.Join(1, 3)
	},
}, {
	name:    "renew-certificates",
	summary: "Each member in turn gets new certificates and restarts.",
	source:  "https://kubernetes.io/docs/reference/setup-tools/kubeadm/generated/kubeadm_certs/kubeadm_certs_renew_etcd-peer/",
	steps: func(t *runner.Trial) {
		t.BootWithTLS(1, 2, 3)
		for n := 1; n <= 3; n++ {
			t.InstallCertificates(true, n)
			t.Restart(n)
		}
	},
}, {
	name:    "rotate-ca",
	summary: "Three rolling restarts: trust a second CA, use its certificates, and drop the first CA.",
	source:  "https://docs.redhat.com/en/documentation/red_hat_openshift/4.21/secure-removing_unused_ca_bundle",
	steps: func(t *runner.Trial) {
		t.BootWithTLS(1, 2, 3)
		t.Must("add a CA", t.CA.AddAuthority())
		t.InstallCertificates(false, 1, 2, 3)
		t.Restart(1, 2, 3)
		t.InstallCertificates(true, 1, 2, 3)
		t.Restart(1, 2, 3)
		t.CA.DropOldAuthorities()
		t.InstallCertificates(false, 1, 2, 3)
		t.Restart(1, 2, 3)
	},
}}
