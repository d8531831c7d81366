package deploy

import (
	"context"
	"slices"
	"strings"
	"testing"

	"github.com/compose-spec/compose-go/v2/cli"
)

// TestCompose reads the compose file as "docker compose" does, which refuses what its schema doesn't have.
func TestCompose(t *testing.T) {
	options, err := cli.NewProjectOptions([]string{"../../deploy/compose.yaml"}, cli.WithName("holdfast"))
	if err != nil {
		t.Fatal(err)
	}
	project, err := options.LoadProject(context.Background())
	if err != nil {
		t.Fatal(err)
	}
	if len(project.Services) != 3 {
		t.Errorf("%d members", len(project.Services))
	}
	for name, s := range project.Services {
		cluster := strings.Split(*s.Environment["ETCD_INITIAL_CLUSTER"], ",")
		if !slices.Contains(cluster, name+"="+*s.Environment["ETCD_INITIAL_ADVERTISE_PEER_URLS"]) || *s.Environment["ETCD_NAME"] != name {
			t.Errorf("%s is not in %q", name, cluster)
		}
		if s.Environment["ETCD_AUTO_COMPACTION_RETENTION"] == nil {
			t.Errorf("%s never compacts", name)
		}
		if s.Image == "" || s.HealthCheck == nil || s.HealthCheck.Test[1] != "/usr/bin/holdfast" {
			t.Errorf("%s lacks what the members share: %+v", name, s)
		}
	}
}
