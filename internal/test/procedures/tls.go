package main

import (
	"strings"

	"github.com/holdfast-db/holdfast/internal/pki/testca"
)

// installCertificates writes the trusted CAs and, with newPairs, new certificates for these members, and sets the
// flags for mutual TLS. The URLs stay unchanged.
func (t *trial) installCertificates(newPairs bool, ns ...int) {
	var err error
	if t.ca == nil {
		t.ca, err = testca.New()
		t.must("create a CA", err)
	}
	for _, n := range ns {
		t.must("write certificates", t.ca.Write(t.member(n).Dir, t.member(n).Host(), newPairs))
		for _, arg := range testca.Args() {
			flag, value, hasValue := strings.Cut(strings.TrimPrefix(arg, "--"), "=")
			if !hasValue {
				value = "true"
			}
			t.set(flag, value, n)
		}
	}
	if newPairs {
		_, err = t.ca.IssueClient(clientName)
		t.must("issue a client certificate", err)
	}
}

func https(url string) string { return strings.Replace(url, "http:", "https:", 1) }

// bootWithTLS is boot with mutual TLS for peers and clients.
func (t *trial) bootWithTLS(ns ...int) {
	t.installCertificates(true, ns...)
	for _, n := range ns {
		t.setPeerURL(n, https(t.peerURL(n)))
		t.set("listen-client-urls", https(t.member(n).ClientURL), n)
		t.set("advertise-client-urls", https(t.member(n).ClientURL), n)
	}
	t.boot(ns...)
}

var tlsProcedures = []procedure{{
	name:    "https-one-by-one",
	summary: "With certificates installed, each member in turn gets an https peer URL and restarts.",
	steps: func(t *trial) {
		t.installCertificates(true, 1, 2, 3)
		t.boot(1, 2, 3)
		for n := 1; n <= 3; n++ {
			t.move(n, https(t.peerURL(n)))
		}
	},
}, {
	name:    "https-update-first",
	summary: "Members restart with certificates, all peer URLs are updated to https, and only then do the listeners change.",
	source:  "https://github.com/coreos/docs/blob/master/etcd/etcd-live-http-to-https-migration.md",
	steps: func(t *trial) {
		t.boot(1, 2, 3)
		t.installCertificates(true, 1, 2, 3)
		t.restart(1, 2, 3)
		t.moveLeader(1)
		for _, n := range []int{3, 2, 1} {
			t.setPeerURL(n, https(t.peerURL(n)))
			t.update(n, 1)
		}
		for n := 1; n <= 3; n++ {
			t.stop(n)
			t.start(n)
		}
	},
}, {
	name:    "https-restart-first",
	summary: "Each member in turn restarts with an https listener, and registers the URL once it serves.",
	steps: func(t *trial) {
		t.installCertificates(true, 1, 2, 3)
		t.boot(1, 2, 3)
		for n := 1; n <= 3; n++ {
			t.setPeerURL(n, https(t.peerURL(n)))
			t.restart(n)
			t.update(n, n)
		}
	},
}, {
	name:    "peer-auto-tls",
	summary: "A cluster with self-signed peer certificates replaces a member.",
	steps: func(t *trial) {
		for n := 1; n <= 3; n++ {
			t.set("peer-auto-tls", "true", n)
			t.setPeerURL(n, https(t.peerURL(n)))
		}
		t.boot(1, 2, 3)
		t.remove(3, 1)
		t.join(1, 3)
	},
}, {
	name:    "renew-certificates",
	summary: "Each member in turn gets new certificates and restarts.",
	source:  "https://kubernetes.io/docs/reference/setup-tools/kubeadm/generated/kubeadm_certs/kubeadm_certs_renew_etcd-peer/",
	steps: func(t *trial) {
		t.bootWithTLS(1, 2, 3)
		for n := 1; n <= 3; n++ {
			t.installCertificates(true, n)
			t.restart(n)
		}
	},
}, {
	name:    "rotate-ca",
	summary: "Three rolling restarts: trust a second CA, use its certificates, and drop the first CA.",
	source:  "https://docs.redhat.com/en/documentation/red_hat_openshift/4.21/secure-removing_unused_ca_bundle",
	steps: func(t *trial) {
		t.bootWithTLS(1, 2, 3)
		t.must("add a CA", t.ca.AddAuthority())
		t.installCertificates(false, 1, 2, 3)
		t.restart(1, 2, 3)
		t.installCertificates(true, 1, 2, 3)
		t.restart(1, 2, 3)
		t.ca.DropOldAuthorities()
		t.installCertificates(false, 1, 2, 3)
		t.restart(1, 2, 3)
	},
}}
