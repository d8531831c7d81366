package calibrate

import (
	"fmt"
	"math"
	"time"

	"github.com/holdfast-db/holdfast/bench/internal/versus"
)

// Tolerance is the largest relative error that counts as agreement.
const Tolerance = 0.2

// Figures are one driver's result.
type Figures struct {
	PerSecond float64       `json:"per_second"`
	P50       time.Duration `json:"p50_ns"`
	// Failed is the share of the puts that failed or got no response, from 0 to 1.
	Failed float64 `json:"failed_share"`
	Puts   int64   `json:"puts"`
}

// Prediction is the simulator's or the benchmark's result, and its ratios to the server's result.
type Prediction struct {
	Figures
	PerSecondRatio versus.Estimate `json:"per_second_ratio"`
	P50Ratio       versus.Estimate `json:"p50_ratio"`
}

// Row is one policy under one condition.
type Row struct {
	Policy    string     `json:"policy"`
	Condition string     `json:"condition"`
	Server    Figures    `json:"server"`
	Simulator Prediction `json:"simulator"`
	Benchmark Prediction `json:"benchmark"`
	// Jitter is the mean delay of this machine's timers during the real measurement. The simulator gets this value.
	Jitter time.Duration `json:"jitter_ns"`
}

// newRow takes the figures of each round.
func newRow(server, simulator, benchmark []Figures) Row {
	serverRates, serverLatencies := columns(server)
	predict := func(rounds []Figures) Prediction {
		rates, latencies := columns(rounds)
		return Prediction{combine(rounds), versus.Compare(rates, serverRates), versus.Compare(latencies, serverLatencies)}
	}
	return Row{Server: combine(server), Simulator: predict(simulator), Benchmark: predict(benchmark)}
}

func columns(rounds []Figures) (rates, latencies []float64) {
	for _, f := range rounds {
		rates, latencies = append(rates, f.PerSecond), append(latencies, float64(f.P50))
	}
	return rates, latencies
}

// combine takes geometric means, as versus.Compare does.
func combine(rounds []Figures) (all Figures) {
	var logRate, logLatency, failed float64
	for _, f := range rounds {
		logRate, logLatency = logRate+math.Log(f.PerSecond), logLatency+math.Log(float64(f.P50))
		failed, all.Puts = failed+f.Failed*float64(f.Puts), all.Puts+f.Puts
	}
	n := float64(len(rounds))
	return Figures{math.Exp(logRate / n), time.Duration(math.Round(math.Exp(logLatency / n))), failed / float64(max(all.Puts, 1)), all.Puts}
}

// Agreement says how well the simulator or the benchmark predicts the server.
type Agreement struct {
	Name string `json:"name"`
	// Misses names the rows whose throughput or p50 is outside the Tolerance. A row with failed puts is a miss too,
	// because its latencies describe only some of the puts.
	Misses []string `json:"misses"`
	// Certain counts the other rows whose confidence intervals are entirely within the Tolerance.
	Certain int `json:"certain"`
}

// Agreements returns the simulator's and the benchmark's agreement.
func Agreements(rows []Row) []Agreement {
	list := []Agreement{{Name: "simulator", Misses: []string{}}, {Name: "benchmark", Misses: []string{}}}
	for _, r := range rows {
		for i, p := range []Prediction{r.Simulator, r.Benchmark} {
			switch rate, p50 := p.PerSecondRatio, p.P50Ratio; {
			case !tolerable(rate.Ratio, p50.Ratio) || r.Server.Failed+p.Failed > 0:
				list[i].Misses = append(list[i].Misses, fmt.Sprintf("%s (%s)", r.Policy, r.Condition))
			case tolerable(rate.Low, rate.High, p50.Low, p50.High):
				list[i].Certain++
			}
		}
	}
	return list
}

func tolerable(ratios ...float64) bool {
	for _, r := range ratios {
		if math.Abs(r-1) > Tolerance {
			return false
		}
	}
	return true
}
