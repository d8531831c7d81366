package bench

import (
	"bufio"
	"context"
	"fmt"
	"io"
	"net/http"
	"strconv"
	"strings"
	"time"

	"github.com/holdfast-db/holdfast/internal/cli/conn"
)

// cpuMetric is the metric in which etcd and Holdfast report their process's CPU time.
const cpuMetric = "process_cpu_seconds_total "

// cpu returns how much time all endpoints had processors since they started, as their metrics say.
func (c *benchCluster) cpu(ctx context.Context) (sum time.Duration, err error) {
	for _, e := range c.session.Endpoints() {
		d := conn.Diagnosis{Endpoint: e, Secure: c.secure}
		network, address := d.Address()
		if network != "tcp" {
			return 0, fmt.Errorf("no metrics at %s", e)
		}
		scheme := "http://"
		if c.secure != nil {
			scheme = "https://"
		}
		request, err := http.NewRequestWithContext(ctx, http.MethodGet, scheme+address+"/metrics", nil)
		if err != nil {
			return 0, err
		}
		response, err := c.web.Do(request)
		if err != nil {
			return 0, err
		}
		seconds, err := readCPU(response.Body)
		response.Body.Close()
		if err != nil {
			return 0, fmt.Errorf("metrics of %s: %w", e, err)
		}
		sum += time.Duration(seconds * float64(time.Second))
	}
	return sum, nil
}

func readCPU(metrics io.Reader) (seconds float64, err error) {
	for lines := bufio.NewScanner(metrics); lines.Scan(); {
		if text, ok := strings.CutPrefix(lines.Text(), cpuMetric); ok {
			return strconv.ParseFloat(text, 64)
		}
	}
	return 0, fmt.Errorf("no %s", cpuMetric)
}
