package metrics

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	dto "github.com/prometheus/client_model/go"
	"google.golang.org/grpc/metadata"

	"github.com/holdfast-db/holdfast/member/state"
)

// Clients can't create labels without bound by the versions that they send.
func TestClientVersionLabelsAreBounded(t *testing.T) {
	c := clientVersions{vec: prometheus.NewCounterVec(prometheus.CounterOpts{Name: "x"}, []string{"type", "version"})}
	registry := prometheus.NewRegistry()
	registry.MustRegister(c.vec)
	request := func(version string) {
		c.counter(metadata.NewIncomingContext(t.Context(), metadata.Pairs("client-api-version", version)), "unary").Inc()
	}
	for i := range 1000 {
		request(fmt.Sprintf("3.%d", i))
		request(fmt.Sprintf("nonsense %d", i))
	}
	c.counter(t.Context(), "unary").Inc()
	list, err := registry.Gather()
	if err != nil || len(list[0].Metric) > clientVersionsMax+1 {
		t.Errorf("%d versions, %v", len(list[0].Metric), err)
	}
	if sum, _ := value(list[0]); sum != 2001 {
		t.Errorf("%g requests of 2001", sum)
	}
}

func TestRequestTimer(t *testing.T) {
	timer := requestTimer{vec: prometheus.NewHistogramVec(prometheus.HistogramOpts{Name: "x"}, []string{"type", "success"})}
	registry := prometheus.NewRegistry()
	registry.MustRegister(timer.vec)
	timer.observe(&state.CompactRequest{}, true, time.Millisecond)
	timer.observe(&state.CompactRequest{}, false, time.Millisecond)
	timer.observe(&state.LeaseGrantRequest{}, true, time.Millisecond)
	list, err := registry.Gather()
	if err != nil {
		t.Fatal(err)
	}
	for _, labels := range []string{"type=Compaction success=true", "type=Compaction success=false", "type=LeaseGrant success=true"} {
		if n, _ := value(list[0], strings.Fields(labels)...); n != 1 {
			t.Errorf("%s: %g", labels, n)
		}
	}
}

// value adds up a family's samples whose labels include those given: counts of
// histograms, values of the rest.
func value(f *dto.MetricFamily, labels ...string) (sum float64, samples int) {
	for _, m := range f.GetMetric() {
		var has []string
		for _, l := range m.GetLabel() {
			has = append(has, l.GetName()+"="+l.GetValue())
		}
		if slices.ContainsFunc(labels, func(l string) bool { return !slices.Contains(has, l) }) {
			continue
		}
		samples++
		sum += m.GetCounter().GetValue() + m.GetGauge().GetValue() + float64(m.GetHistogram().GetSampleCount())
	}
	return sum, samples
}
