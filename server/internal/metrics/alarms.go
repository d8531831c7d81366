package metrics

import (
	"github.com/prometheus/client_golang/prometheus"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"

	"github.com/holdfast-db/holdfast/member/state"
	"github.com/holdfast-db/holdfast/server/settings"
)

var alarmsDesc = prometheus.NewDesc("etcd_debugging_server_alarms",
	"Whether the member in 'server_id' has raised the alarm. 1 if so, 0 otherwise.", []string{"server_id", "alarm_type"}, nil)

// alarmCollector serves the alarms that "alarm list" shows. Every other alarm of a current member is 0, so a disarmed
// alarm returns to 0, as in etcd.
type alarmCollector struct{ member Member }

// Describe implements prometheus.Collector.
func (alarmCollector) Describe(out chan<- *prometheus.Desc) { out <- alarmsDesc }

// Collect implements prometheus.Collector.
func (c alarmCollector) Collect(out chan<- prometheus.Metric) {
	status := c.member.Status()
	members := []uint64{status.Member}
	for _, peer := range c.member.Links() {
		members = append(members, uint64(peer.ID))
	}
	raised := map[state.Alarm]bool{}
	for _, id := range members {
		raised[state.Alarm{Member: id, Kind: state.AlarmNoSpace}] = false
		raised[state.Alarm{Member: id, Kind: state.AlarmCorrupt}] = false
	}
	for _, alarm := range status.AllAlarms() {
		raised[alarm] = true
	}
	for alarm, on := range raised {
		out <- prometheus.MustNewConstMetric(alarmsDesc, prometheus.GaugeValue, flag(on), settings.Hex(alarm.Member), pb.AlarmType(alarm.Kind).String())
	}
}
