package kubernetes

import (
	"errors"
	"fmt"
	"maps"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/holdfast-db/holdfast/internal/testbed/proc"
)

// TestControlPlane is a day of a small cluster: somebody deploys, members of the store and the API server fail under
// load, history is compacted.
func TestControlPlane(t *testing.T) {
	needKubernetes(t)
	binary, err := proc.ServerUnderTest(t.Context(), t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	store := proc.StartForTest(t, proc.Options{Binary: binary, Members: 3})
	p := startPlane(t, store.Endpoints())
	deploy(p)

	before := list(p)
	seen := follow(p)
	written := writeWhileMembersFail(p, store)
	stored := list(p)
	compare(t, "after the load", written, stored.values())
	p.eventually(20*time.Second, "a watch has what is stored", func() error {
		if values := seen.values(); !maps.Equal(values, stored.values()) {
			return fmt.Errorf("it has %d objects of %d, or their values differ", len(values), len(stored.values()))
		}
		return nil
	})
	p.restartAPIServer()
	compare(t, "after the API server's restart", written, list(p).values())
	p.eventually(30*time.Second, "the history before the load is compacted", func() error {
		_, err := p.call("GET", configMaps+"?resourceVersionMatch=Exact&resourceVersion="+before.Metadata.ResourceVersion, nil)
		if refused, ok := errors.AsType[status](err); !ok || refused.code != http.StatusGone {
			return fmt.Errorf("a list at revision %s: %v", before.Metadata.ResourceVersion, err)
		}
		return nil
	})
}

func compare(t *testing.T, when string, written, stored map[string]string) {
	t.Helper()
	if !maps.Equal(written, stored) {
		t.Errorf("%s, %d objects are acknowledged and %d are stored, or their values differ", when, len(written), len(stored))
	}
}

// deploy applies the manifest that people use, and compares the pods that the controllers make of it with the names by
// which the members will look for each other.
func deploy(p *plane) {
	p.t.Helper()
	const manifest = "../../deploy/kubernetes/holdfast.yaml"
	p.kubectl("apply", "--dry-run=server", "--filename", manifest)
	p.kubectl("apply", "--filename", manifest)
	p.eventually(30*time.Second, "the controllers make three pods, and a claim for the data of each", func() error {
		var failures []error
		for i := range 3 {
			_, pod := p.call("GET", fmt.Sprintf("/api/v1/namespaces/default/pods/holdfast-%d", i), nil)
			_, claim := p.call("GET", fmt.Sprintf("/api/v1/namespaces/default/persistentvolumeclaims/data-holdfast-%d", i), nil)
			failures = append(failures, pod, claim)
		}
		return errors.Join(failures...)
	})
	pods := p.kubectl("get", "pods", "--output", "jsonpath={range .items[*]}"+
		"{.metadata.name}=https://{.spec.hostname}.{.spec.subdomain}.{.metadata.namespace}.svc.cluster.local:2380 {end}")
	told := p.kubectl("get", "pod", "holdfast-0", "--output", `jsonpath={.spec.containers[0].env[?(@.name=="ETCD_INITIAL_CLUSTER")].value}`)
	if made := strings.Join(strings.Fields(pods), ","); told != made {
		p.t.Errorf("the members look for each other at\n%s\nand the pods are\n%s", told, made)
	}
	p.kubectl("wait", "--for=jsonpath={.status.desiredHealthy}=2", "--timeout=30s", "pdb/holdfast")
}
