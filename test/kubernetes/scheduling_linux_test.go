package kubernetes

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/holdfast-db/holdfast/internal/test/poll"
	"github.com/holdfast-db/holdfast/internal/testbed/proc"
)

// The nodes and volumes are only objects: no kubelet runs.
const (
	nodeObject = `{"apiVersion": "v1", "kind": "Node", "metadata": {"name": %[1]q, "labels": {"kubernetes.io/hostname": %[1]q}},
	"status": {"capacity": {"cpu": "8", "memory": "64Gi", "pods": "9"}, "conditions": [{"type": "Ready", "status": "True"}]}}`
	volumeObject = `{"apiVersion": "v1", "kind": "PersistentVolume", "metadata": {"name": %q},
	"spec": {"capacity": {"storage": "1Ti"}, "accessModes": ["ReadWriteOnce"], "hostPath": {"path": "/unused"}}}`
)

func TestMembersNeverShareANode(t *testing.T) {
	needKubernetes(t)
	binary, err := proc.ServerUnderTest(t.Context(), t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	p := startPlane(t, proc.StartForTest(t, proc.Options{Binary: binary, Members: 1}).Endpoints())
	create := func(object string, names ...string) {
		for _, name := range names {
			p.kubectl("create", "--filename", p.write("object.json", fmt.Appendf(nil, object, name)))
		}
	}
	awaitPlacement := func(want ...string) {
		p.eventually(poll.Limit, "the scheduler places the pods", func() error {
			got := strings.Fields(p.kubectl("get", "pods", "--output", "jsonpath={range .items[*]}{.spec.nodeName}{.status.conditions[*].reason} {end}"))
			slices.Sort(got)
			if !slices.Equal(got, want) {
				return fmt.Errorf("got %q, want %q", got, want)
			}
			return nil
		})
	}
	create(volumeObject, "a", "b", "c")
	create(nodeObject, "a", "b")
	deploy(p)
	// The scheduler starts last, so that an unbound claim is never its reason to leave a pod unscheduled.
	p.kubectl("wait", "--for=jsonpath={.status.phase}=Bound", "--timeout=1m", "pvc", "--all")
	p.start("kube-scheduler", "--kubeconfig="+p.kubeconfig(), "--secure-port=0", "--leader-elect=false")
	awaitPlacement("Unschedulable", "a", "b")
	create(nodeObject, "c")
	awaitPlacement("a", "b", "c")
}
