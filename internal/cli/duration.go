package cli

import (
	"fmt"
	"regexp"
	"strconv"
	"sync"
	"time"
)

var leadingDays = sync.OnceValue(func() *regexp.Regexp { return regexp.MustCompile(`^(\d{1,5})d`) })

// ParseDuration is like time.ParseDuration, but the text may begin with days, as in 7d or 1d12h.
func ParseDuration(text string) (time.Duration, error) {
	if days := leadingDays().FindStringSubmatch(text); days != nil {
		n, _ := strconv.Atoi(days[1]) // the pattern admits only small numbers
		text = fmt.Sprintf("%dh%s", 24*n, text[len(days[0]):])
	}
	return time.ParseDuration(text)
}
