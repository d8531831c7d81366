package cli

import (
	"encoding/json"
	"fmt"
	"io"
)

// Printer writes results as text or JSON, one line each.
type Printer struct {
	W    io.Writer
	JSON bool
}

// NewPrinter also accepts etcdctl's formats "simple" and "table", as text.
func NewPrinter(w io.Writer, format string) (*Printer, error) {
	switch format {
	case "text", "simple", "table", "json":
		return &Printer{w, format == "json"}, nil
	}
	return nil, ExitWith(ExitUsage, fmt.Errorf("--output, $HOLDFAST_WRITE_OUT or $ETCDCTL_WRITE_OUT must be text or json (got %q); for other formats, use etcdctl", format))
}

// Print writes v as JSON, or the text. At a terminal, control codes are escaped.
func (p *Printer) Print(v any, format string, args ...any) error {
	if p.JSON {
		return json.NewEncoder(Escaped(p.W)).Encode(v)
	}
	_, err := fmt.Fprintf(Escaped(p.W), format, args...)
	return err
}
