package metrics

import (
	"github.com/prometheus/client_golang/prometheus"

	"github.com/holdfast-db/holdfast/internal/health/reason"
)

var (
	conditionDesc = prometheus.NewDesc("holdfast_condition", "Whether the condition or alarm with this reason code is active. 1 if so, 0 otherwise.", []string{"code"}, nil)
	lineageDesc   = prometheus.NewDesc("holdfast_lineage_info", "Always 1. The label is the member's lineage ID, empty until the member has one.", []string{"lineage"}, nil)
	setAsideDesc  = prometheus.NewDesc("holdfast_set_aside_bytes", "Size in bytes of the set-aside data, which is kept until an operator deletes it.", nil, nil)
	clientsDesc   = prometheus.NewDesc("holdfast_client_connections", "Open client connections.", nil, nil)
	limitDesc     = prometheus.NewDesc("holdfast_client_connections_limit", "The number of client connections at which new clients wait. 0 means no limit.", nil, nil)
	priorityDesc  = prometheus.NewDesc("holdfast_leader_priority", "The member's --leader-priority. A voter with a higher priority is preferred as the leader.", nil, nil)
	expiryDesc    = prometheus.NewDesc("holdfast_certificate_expiry_timestamp_seconds",
		"Unix time of the earliest expiry among the certificates in use from the file that this flag names.", []string{"flag"}, nil)
)

// ObserveReport registers the metrics of a member's report. They exist before the member has
// opened its data.
func (m *Metrics) ObserveReport(report func() reason.Report) {
	m.registry.MustRegister(reportCollector{report})
}

type reportCollector struct{ report func() reason.Report }

// Describe implements prometheus.Collector.
func (reportCollector) Describe(out chan<- *prometheus.Desc) {
	out <- conditionDesc
	out <- lineageDesc
	out <- setAsideDesc
	out <- clientsDesc
	out <- limitDesc
	out <- priorityDesc
	out <- expiryDesc
}

// Collect implements prometheus.Collector.
func (c reportCollector) Collect(out chan<- prometheus.Metric) {
	report := c.report()
	active := map[reason.Code]bool{}
	for _, condition := range report.Conditions {
		active[condition.Code] = true
	}
	for _, alarm := range report.Alarms {
		active[alarm.Code] = true
	}
	for _, code := range reason.Codes() {
		out <- prometheus.MustNewConstMetric(conditionDesc, prometheus.GaugeValue, flag(active[code]), string(code))
	}
	out <- prometheus.MustNewConstMetric(lineageDesc, prometheus.GaugeValue, 1, report.Lineage)
	out <- prometheus.MustNewConstMetric(setAsideDesc, prometheus.GaugeValue, float64(report.SetAsideBytes))
	out <- prometheus.MustNewConstMetric(clientsDesc, prometheus.GaugeValue, float64(report.Connections.Open))
	out <- prometheus.MustNewConstMetric(limitDesc, prometheus.GaugeValue, float64(report.Connections.Limit))
	if p := report.LeaderPriority; p != nil {
		out <- prometheus.MustNewConstMetric(priorityDesc, prometheus.GaugeValue, float64(*p))
	}
	for _, c := range report.Certificates {
		out <- prometheus.MustNewConstMetric(expiryDesc, prometheus.GaugeValue, float64(c.NotAfter.Unix()), c.Flag)
	}
}
