package tracing

import "errors"

// SamplingRateMax means every request.
const SamplingRateMax = 1_000_000

// Config holds the operator's settings for tracing.
type Config struct {
	Enabled bool
	// Address is the collector's host and port.
	Address string
	// ServiceName is the same on all members; InstanceID is this member's, ""
	// for none.
	ServiceName, InstanceID string
	// SamplingRate is how many requests in a million are traced if their
	// callers leave the decision to the member.
	SamplingRate int
}

// DefaultConfig has etcd's defaults.
func DefaultConfig() Config {
	return Config{Address: "localhost:4317", ServiceName: "etcd"}
}

// Check validates the configuration, and uses etcd's error texts. While tracing is off, nothing is checked.
func (c *Config) Check() error {
	switch {
	case !c.Enabled:
		return nil
	case c.SamplingRate < 0:
		return errors.New("--distributed-tracing-sampling-rate: tracing sampling rate must be positive")
	case c.SamplingRate > SamplingRateMax:
		return errors.New("--distributed-tracing-sampling-rate: tracing sampling rate must be less than 1000000")
	}
	return nil
}
