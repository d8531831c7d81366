package metrics

import (
	"github.com/prometheus/client_golang/prometheus"

	"github.com/holdfast-db/holdfast/internal/base/release"
)

// registerBuild registers which build this is, so that different ones in a cluster can be seen.
func (m *Metrics) registerBuild() {
	commit, changed := release.Commit()
	labels := prometheus.Labels{"version": "v" + release.Number, "revision": commit}
	if changed {
		labels["version"] += "+dirty"
	}
	m.registry.MustRegister(prometheus.NewGaugeFunc(prometheus.GaugeOpts{
		Name: "holdfast_build_info", Help: "Holdfast build information. Always 1; the labels hold the version and commit.", ConstLabels: labels,
	}, func() float64 { return 1 }))
}
