package diskmodel

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/holdfast-db/holdfast/internal/base/suggest"
	"github.com/holdfast-db/holdfast/internal/base/textfile"
)

// Limits of a profile's text.
const (
	textMax      = 64 << 10 // bytes
	sizesMax     = 32
	quantilesMax = 32
)

// Parse reads a profile. Settings end at a newline or a semicolon, and # begins a comment.
func Parse(text string) (*Profile, error) {
	if len(text) > textMax {
		return nil, errors.New("the profile exceeds the limit of 64 KiB")
	}
	text, err := textfile.Decode([]byte(text))
	if err != nil {
		return nil, err
	}
	var b Builder
	for i, line := range strings.Split(text, "\n") {
		line, _, _ = strings.Cut(line, "#")
		if err := b.AddLine(line); err != nil {
			return nil, fmt.Errorf("line %d: %w", i+1, err)
		}
	}
	return b.Profile()
}

// Builder reads a profile one line at a time. The zero value is ready for use.
type Builder struct {
	profile Profile
	given   []string // the first word of each setting so far
}

var settings = []string{"latency", "iops", "bandwidth", "io-size", "credits"}

// words are the unread words of a setting.
type words []string

// next consumes and returns a word, or returns "" at the end.
func (w *words) next() (word string) {
	if len(*w) > 0 {
		word, *w = (*w)[0], (*w)[1:]
	}
	return word
}

// AddLine reads settings that are separated by semicolons. After an error, the Builder is unusable.
func (b *Builder) AddLine(line string) error {
	for setting := range strings.SplitSeq(line, ";") {
		if words := strings.Fields(setting); len(words) > 0 {
			if err := b.add(words); err != nil {
				return err
			}
		}
	}
	return nil
}

// add reads the words of one setting.
func (b *Builder) add(setting []string) (err error) {
	w, p := words(setting), &b.profile
	key := w.next()
	if key != "latency" && slices.Contains(b.given, key) {
		return fmt.Errorf("%s is set twice; remove one of the two lines", key)
	}
	switch key {
	case "latency":
		err = b.addLatency(&w)
	case "iops":
		p.IOPS, err = readLimit(&w, ioRates)
	case "bandwidth":
		p.Bandwidth, err = readLimit(&w, byteRates)
	case "io-size":
		p.IOBytes, err = ioSizes.parse(w.next())
	case "credits":
		p.Credits, err = shares.parse(w.next())
	default:
		err = b.startFrom(key)
	}
	if err == nil && len(w) > 0 {
		return unexpected(w[0], "the end of the line")
	}
	b.given = append(b.given, key)
	return err
}

// Profile returns the profile that the settings describe.
func (b *Builder) Profile() (*Profile, error) {
	if len(b.profile.Latencies) == 0 {
		return nil, errors.New(`the profile has no latency; add a setting such as "latency 4KiB p50 1ms p99 5ms"`)
	}
	p := b.profile
	return &p, nil
}

// startFrom copies a built-in profile. Later settings override its values.
func (b *Builder) startFrom(name string) error {
	p := builtIn(name)
	if p == nil {
		return unexpected(name, fmt.Sprintf("a setting (%s) or a built-in profile (%s)%s",
			strings.Join(settings, ", "), strings.Join(Names(), ", "), suggest.DidYouMean(name, slices.Concat(settings, Names()), "")))
	}
	if len(b.given) > 0 {
		return fmt.Errorf("%s would replace the earlier settings; name one built-in profile, before all settings", name)
	}
	b.profile = *p
	return nil
}

// addLatency reads "SIZE RANK TIME …".
func (b *Builder) addLatency(w *words) (err error) {
	list := b.profile.Latencies
	if !slices.Contains(b.given, "latency") {
		list = nil // drop the latencies of a built-in profile
	}
	var l Latency
	if l.Bytes, err = sizes.parse(w.next()); err != nil {
		return err
	}
	if l.Quantiles, err = readQuantiles(w); err != nil {
		return err
	}
	i, found := slices.BinarySearchFunc(list, l, func(a, b Latency) int { return cmp.Compare(a.Bytes, b.Bytes) })
	switch {
	case found:
		return fmt.Errorf("the latency of %s is set twice; remove one of the two lines", sizes.format(l.Bytes))
	case len(list) == sizesMax:
		return fmt.Errorf("a profile has at most %d sizes; remove this line", sizesMax)
	}
	b.profile.Latencies = slices.Insert(list, i, l)
	return nil
}

func readQuantiles(w *words) (list []Quantile, err error) {
	for last := (Quantile{Rank: -1}); len(list) == 0 || len(*w) > 0; list = append(list, last) {
		rank, rankErr := parseRank(w.next())
		took, err := latencies.parse(w.next())
		switch err = cmp.Or(rankErr, err); {
		case err != nil:
			return nil, err
		case rank <= last.Rank:
			return nil, fmt.Errorf("%s follows %s; list each percentile once, in increasing order", formatRank(rank), formatRank(last.Rank))
		case time.Duration(took) < last.Time:
			return nil, fmt.Errorf("%s is shorter than %s; check the times and their units", formatRank(rank), formatRank(last.Rank))
		case len(list) == quantilesMax:
			return nil, fmt.Errorf("a size has at most %d percentiles; list fewer", quantilesMax)
		}
		last = Quantile{rank, time.Duration(took)}
	}
	return list, nil
}

// readLimit reads "RATE [burst RATE for DURATION]".
func readLimit(w *words, rates *quantity) (l Limit, err error) {
	if l.Rate, err = rates.parse(w.next()); err != nil || len(*w) == 0 {
		return l, err
	}
	if word := w.next(); word != "burst" {
		return l, unexpected(word, `"burst RATE for DURATION", or the end of the line`)
	}
	if l.Burst, err = rates.parse(w.next()); err != nil {
		return l, err
	}
	if l.Burst <= l.Rate {
		return l, fmt.Errorf("the burst rate is not above the baseline of %s; raise the burst rate, or remove it", rates.format(l.Rate))
	}
	if word := w.next(); word != "for" {
		return l, unexpected(word, `the time for which full credits last, such as "for 30m"`)
	}
	lasts, err := burstTimes.parse(w.next())
	l.For = time.Duration(lasts)
	return l, err
}
