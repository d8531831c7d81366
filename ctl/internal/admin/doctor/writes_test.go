package doctor

import "testing"

func TestWriteVolume(t *testing.T) {
	const counters = `holdfast_disk_written_bytes_total{cause="backup"} 0
holdfast_disk_written_bytes_total{cause="snapshot"} 2.68435456e+08
holdfast_disk_written_bytes_total{cause="wal_entries"} 8.05306368e+08
holdfast_disk_written_bytes_total{cause="wal_preallocation"} 1.6785408e+07
`
	for page, want := range map[string]string{
		counters + "holdfast_uptime_seconds 21600.5\n": "4.0 GiB per day, averaged over 6 h (wal_entries 75%, snapshot 25%)",
		counters + "holdfast_uptime_seconds 90.2\n":    "1.0 GiB since its start 1m30s ago (wal_entries 75%, snapshot 25%); the daily volume is shown after an hour",
		counters:                     "",
		"etcd_server_has_leader 1\n": "",
	} {
		if got := writeVolume(page); got != want {
			t.Errorf("%q, want %q, from\n%s", got, want, page)
		}
	}
}
