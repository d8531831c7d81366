package tracing

import (
	"context"
	"fmt"
	"log/slog"
	"sync/atomic"

	"go.opentelemetry.io/contrib/instrumentation/google.golang.org/grpc/otelgrpc"
	"go.opentelemetry.io/otel/attribute"
	"go.opentelemetry.io/otel/exporters/otlp/otlptrace/otlptracegrpc"
	"go.opentelemetry.io/otel/propagation"
	"go.opentelemetry.io/otel/sdk/resource"
	sdk "go.opentelemetry.io/otel/sdk/trace"
	"go.opentelemetry.io/otel/trace"
	"google.golang.org/grpc"
	"google.golang.org/grpc/stats"
)

// propagator carries a trace's context from one program to the next.
var propagator = propagation.NewCompositeTextMapPropagator(propagation.TraceContext{}, propagation.Baggage{})

// scope names the library that makes the inner spans.
const scope = "github.com/holdfast-db/holdfast"

// Tracer makes spans and sends them. A nil Tracer does nothing.
type Tracer struct {
	provider *sdk.TracerProvider
	spans    trace.Tracer
	reporter *reporter
}

// Start returns a tracer; nil if tracing is off. It doesn't wait for the
// collector, which may start later, and stop at any time.
func Start(c Config, log *slog.Logger) (*Tracer, error) {
	if !c.Enabled {
		return nil, nil
	}
	exporter, err := otlptracegrpc.New(context.Background(), otlptracegrpc.WithInsecure(), otlptracegrpc.WithEndpoint(c.Address))
	if err != nil {
		return nil, fmt.Errorf("--distributed-tracing-address=%s: %w", c.Address, err)
	}
	attributes := []attribute.KeyValue{attribute.String("service.name", c.ServiceName)}
	if c.InstanceID != "" {
		attributes = append(attributes, attribute.String("service.instance.id", c.InstanceID))
	}
	r := &reporter{SpanExporter: exporter, log: log}
	provider := sdk.NewTracerProvider(
		sdk.WithBatcher(r),
		sdk.WithResource(resource.NewSchemaless(attributes...)),
		sdk.WithSampler(sdk.ParentBased(sampler(c.SamplingRate))),
	)
	log.Info("distributed tracing setup enabled", "address", c.Address, "service-name", c.ServiceName,
		"service-instance-id", c.InstanceID, "sampling-rate", c.SamplingRate)
	return &Tracer{provider: provider, spans: provider.Tracer(scope), reporter: r}, nil
}

// sampler decides about requests whose callers leave the decision to the
// member.
func sampler(perMillion int) sdk.Sampler {
	if perMillion == 0 {
		return sdk.NeverSample()
	}
	return sdk.TraceIDRatioBased(float64(perMillion) / SamplingRateMax)
}

// Stop sends the spans that wait. When ctx ends first, the rest is lost.
func (t *Tracer) Stop(ctx context.Context) {
	if t == nil {
		return
	}
	err := t.provider.Shutdown(ctx)
	t.reporter.ended.Store(true)
	if err != nil {
		t.reporter.log.Warn("dropped unsent traces at shutdown", "error", err.Error())
		_ = t.reporter.Shutdown(ctx) // ends the export that is under way
	}
}

// Options makes a gRPC server take part in its callers' traces.
func (t *Tracer) Options() []grpc.ServerOption {
	if t == nil {
		return nil
	}
	return []grpc.ServerOption{grpc.StatsHandler(t.StatsHandler())}
}

// StatsHandler does the same for a server that isn't grpc-go's; nil: tracing is off.
func (t *Tracer) StatsHandler() stats.Handler {
	if t == nil {
		return nil
	}
	return otelgrpc.NewServerHandler(otelgrpc.WithTracerProvider(t.provider), otelgrpc.WithPropagators(propagator))
}

// Event adds an event to a request's span.
func (t *Tracer) Event(ctx context.Context, what string) {
	if t != nil {
		trace.SpanFromContext(ctx).AddEvent(what)
	}
}

// reporter logs when spans begin to be dropped, and when they are sent again.
// In between the same error would be logged every five seconds.
type reporter struct {
	sdk.SpanExporter
	log    *slog.Logger
	losing bool        // needs no lock: exports don't overlap
	ended  atomic.Bool // the tracer has stopped, and logs no more
}

// ExportSpans implements sdk.SpanExporter.
func (r *reporter) ExportSpans(ctx context.Context, spans []sdk.ReadOnlySpan) error {
	err := r.SpanExporter.ExportSpans(ctx, spans)
	switch {
	case r.ended.Load():
	case err != nil && !r.losing:
		r.log.Warn("cannot send traces; dropping them", "error", err.Error())
	case err == nil && r.losing:
		r.log.Info("resumed sending traces")
	}
	r.losing = err != nil
	return nil
}
