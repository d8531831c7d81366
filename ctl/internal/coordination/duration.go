package coordination

import (
	"errors"
	"strings"
	"time"

	"github.com/holdfast-db/holdfast/internal/cli"
)

// duration is the value of a flag. A plain number means seconds, as for --ttl and in flock(1).
type duration struct {
	time.Duration
	given bool
}

func (d *duration) Set(text string) error {
	if strings.Trim(text, "0123456789.") == "" {
		text += "s"
	}
	parsed, err := cli.ParseDuration(text)
	if err != nil || parsed < 0 {
		return errors.New("not a duration of 0 or more: write 30, 30s, 5m or 2d")
	}
	*d = duration{parsed, true}
	return nil
}

func (d *duration) String() string {
	if d.Duration == 0 {
		return "0" // the help omits this default
	}
	return d.Duration.String()
}

func (*duration) Type() string { return "duration" }
