package compare

import (
	"context"
	"crypto/rand"
	"fmt"
	"os/exec"
	"regexp"
	"strconv"
	"strings"
	"time"
)

// toolRequestsMin is enough requests for etcd's benchmark tool to print a 99th percentile.
const toolRequestsMin = 120

// tool runs etcd's benchmark tool against the leader. The tool competes with the servers for CPU.
func tool(total, clients int, args ...string) measure {
	return toolAt(func(s *subject) []string { return []string{s.Members[s.Leader].ClientURL} }, total, clients, args)
}

// spreadTool is like tool, but each of the tool's client objects sends its requests to all members in turn.
func spreadTool(total, clients int, args ...string) measure {
	return toolAt(func(s *subject) []string { return s.Endpoints() }, total, clients, args)
}

func toolAt(endpoints func(*subject) []string, total, clients int, args []string) measure {
	return func(ctx context.Context, s *subject) (sample, error) {
		program, err := s.runner.benchmark()
		if err != nil {
			return nil, err
		}
		if err := s.Follow(ctx); err != nil {
			return nil, err
		}
		total := s.scaled(total, toolRequestsMin)
		all := append([]string{
			"--endpoints=" + strings.ReplaceAll(strings.Join(endpoints(s), ","), "http://", ""), "--precise",
			fmt.Sprintf("--clients=%d", clients), fmt.Sprintf("--conns=%d", min(clients, 100)),
		}, args...)
		before, err := s.CPU()
		if err != nil {
			return nil, err
		}
		out, err := exec.CommandContext(ctx, program, append(all, fmt.Sprintf("--total=%d", total))...).Output()
		if err != nil {
			return nil, fmt.Errorf("etcd's benchmark: %w", err)
		}
		got, err := parseTool(string(out))
		if err != nil {
			return nil, fmt.Errorf("etcd's benchmark: %w", err)
		}
		// Background work that the load causes, such as a snapshot, is part of its cost.
		if err := waitIdle(ctx, s); err != nil {
			return nil, err
		}
		after, err := s.CPU()
		if err != nil {
			return nil, err
		}
		if cpu := after - before; cpu > 0 { // a tiny run may stay below the resolution of /proc
			got[cpuPerRequest], got[perCPUSecond] = float64(cpu)/float64(total), float64(total)/cpu.Seconds()
		}
		return got, nil
	}
}

// smallPuts returns the tool's arguments for keys of 32 bytes and values of 256 bytes.
func smallPuts(command string) []string {
	return []string{command, "--key-size=32", "--val-size=256", "--key-space-size=100000"}
}

func toolWrite(command string) func(total, clients int) measure {
	return func(total, clients int) measure { return tool(total, clients, smallPuts(command)...) }
}

// toolRead reads one existing key, with consistency "l" (linearizable) or "s" (serializable).
func toolRead(consistency string) func(total, clients int) measure {
	return func(total, clients int) measure {
		return withReadKey(tool(total, clients, "range", readKey, "--consistency="+consistency))
	}
}

const readKey = "a-key-of-thirty-two-bytes-to-read"

// withReadKey writes a value of 256 bytes to readKey before a measurement.
func withReadKey(m measure) measure {
	return func(ctx context.Context, s *subject) (sample, error) {
		if _, err := s.Client.Put(ctx, readKey, strings.Repeat("v", 256)); err != nil {
			return nil, err
		}
		return m(ctx, s)
	}
}

// listLarge writes 100 values of 8 KiB and measures lists of all of them.
func listLarge(ctx context.Context, s *subject) (sample, error) {
	const prefix = "/large/"
	value := make([]byte, 8<<10)
	for i := range 100 {
		rand.Read(value)
		if _, err := s.Client.Put(ctx, fmt.Sprintf("%s%03d", prefix, i), string(value)); err != nil {
			return nil, err
		}
	}
	return tool(2000, 10, "range", prefix, "--prefix")(ctx, s)
}

var toolFigures = []struct {
	metric  metric
	pattern *regexp.Regexp
	unit    float64
}{
	{throughput, regexp.MustCompile(`Requests/sec:\s*([0-9.e+]+)`), 1},
	{p50, regexp.MustCompile(`(?m)^\s*50% in ([0-9.e+-]+) secs`), float64(time.Second)},
	{p99, regexp.MustCompile(`(?m)^\s*99% in ([0-9.e+-]+) secs`), float64(time.Second)},
}

// parseTool reads the summary that the tool prints with --precise. The tool counts failed requests in its rate, so
// any failure is an error.
func parseTool(out string) (sample, error) {
	if _, errors, found := strings.Cut(out, "Error distribution:"); found {
		return nil, fmt.Errorf("requests failed: %s", strings.Join(strings.Fields(errors), " "))
	}
	got := sample{}
	for _, f := range toolFigures {
		found := f.pattern.FindStringSubmatch(out)
		if found == nil {
			return nil, fmt.Errorf("no %s in %q", f.metric, out)
		}
		v, err := strconv.ParseFloat(found[1], 64)
		if err != nil {
			return nil, fmt.Errorf("%s: %w", f.metric, err)
		}
		got[f.metric] = v * f.unit
	}
	return got, nil
}
