package options

import (
	"testing"

	"github.com/holdfast-db/holdfast/server/internal/profiling"
)

func TestDebugPagesHideEverySecretOption(t *testing.T) {
	for _, r := range New().rows {
		if hidden := profiling.WithoutSecrets([]string{"--" + r.Name, "value"})[1] != "value"; hidden != r.Secret {
			t.Errorf("--%s: Secret is %t, but hidden by profiling.WithoutSecrets is %t", r.Name, r.Secret, hidden)
		}
	}
}
