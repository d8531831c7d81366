package deploy

import (
	"bytes"
	"fmt"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"

	apps "k8s.io/api/apps/v1"
	core "k8s.io/api/core/v1"
	policy "k8s.io/api/policy/v1"
	meta "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/intstr"
	"sigs.k8s.io/yaml"
)

// manifests are the objects of the file for Kubernetes.
type manifests struct {
	services []core.Service
	budget   policy.PodDisruptionBudget
	members  apps.StatefulSet
}

// readManifests refuses a field that a type doesn't have, and a key that stands twice.
func readManifests(t *testing.T) (m manifests) {
	t.Helper()
	text, err := os.ReadFile("../../deploy/kubernetes/holdfast.yaml")
	if err != nil {
		t.Fatal(err)
	}
	for _, document := range bytes.Split(text, []byte("\n---\n")) {
		var kind meta.TypeMeta
		if err := yaml.Unmarshal(document, &kind); err != nil {
			t.Fatal(err)
		}
		var into any
		switch kind.APIVersion + " " + kind.Kind {
		case "v1 Service":
			m.services = append(m.services, core.Service{})
			into = &m.services[len(m.services)-1]
		case "policy/v1 PodDisruptionBudget":
			into = &m.budget
		case "apps/v1 StatefulSet":
			into = &m.members
		default:
			t.Fatalf("%+v is not expected", kind)
		}
		if err := yaml.UnmarshalStrict(document, into); err != nil {
			t.Errorf("%s: %v", kind.Kind, err)
		}
	}
	return m
}

// TestManifestsFitTogether: names and labels by which one object finds another are the same in both.
func TestManifestsFitTogether(t *testing.T) {
	m := readManifests(t)
	pod := m.members.Spec.Template
	member := pod.Spec.Containers[0]
	selectors := []map[string]string{m.members.Spec.Selector.MatchLabels, m.budget.Spec.Selector.MatchLabels, pod.Spec.Affinity.PodAntiAffinity.RequiredDuringSchedulingIgnoredDuringExecution[0].LabelSelector.MatchLabels}
	for _, s := range m.services {
		selectors = append(selectors, s.Spec.Selector)
	}
	for _, s := range selectors {
		for key, value := range s {
			if pod.Labels[key] != value {
				t.Errorf("%s=%s selects no pod", key, value)
			}
		}
		if len(s) == 0 {
			t.Error("a selector is empty")
		}
	}
	if !slices.ContainsFunc(m.services, func(s core.Service) bool {
		return s.Name == m.members.Spec.ServiceName && s.Spec.ClusterIP == core.ClusterIPNone && s.Spec.PublishNotReadyAddresses
	}) {
		t.Errorf("no service gives members their names before they are ready")
	}
	for _, probe := range []*core.Probe{member.StartupProbe, member.LivenessProbe, member.ReadinessProbe} {
		if !slices.ContainsFunc(member.Ports, func(p core.ContainerPort) bool { return intstr.FromString(p.Name) == probe.HTTPGet.Port }) {
			t.Errorf("%s: no port has the name %s", probe.HTTPGet.Path, probe.HTTPGet.Port.String())
		}
	}
	for _, mount := range member.VolumeMounts {
		if !slices.ContainsFunc(pod.Spec.Volumes, func(v core.Volume) bool { return v.Name == mount.Name }) &&
			!slices.ContainsFunc(m.members.Spec.VolumeClaimTemplates, func(c core.PersistentVolumeClaim) bool { return c.Name == mount.Name }) {
			t.Errorf("there is no volume %s", mount.Name)
		}
	}
}

// A member fills memory up to its limit, so the scheduler must reserve that much.
func TestMemoryRequestEqualsLimit(t *testing.T) {
	resources := readManifests(t).members.Spec.Template.Spec.Containers[0].Resources
	if request, limit := resources.Requests.Memory(), resources.Limits.Memory(); !request.Equal(*limit) {
		t.Errorf("a member requests %v of memory, and may use %v", request, limit)
	}
}

// TestCertificatesHaveEveryName: the command in the manifest's first lines makes certificates for every name at which
// clients reach the service, and members each other.
func TestCertificatesHaveEveryName(t *testing.T) {
	text, err := os.ReadFile("../../deploy/kubernetes/holdfast.yaml")
	if err != nil {
		t.Fatal(err)
	}
	command := regexp.MustCompile(`holdfast cert tls --hosts "(.*)"`).FindSubmatch(text)
	if command == nil {
		t.Fatal("no command makes certificates")
	}
	hosts := strings.Split(string(command[1]), ",")
	m := readManifests(t)
	want := []string{"holdfast", "holdfast.default", "holdfast.default.svc", "holdfast.default.svc.cluster.local"}
	for i := range *m.members.Spec.Replicas {
		want = append(want, fmt.Sprintf("%s-%d.%s.default.svc.cluster.local", m.members.Name, i, m.members.Spec.ServiceName))
	}
	for _, name := range want {
		if !slices.Contains(hosts, name) {
			t.Errorf("the certificates don't have %s", name)
		}
	}
}
