package diagnose

import (
	"cmp"
	"fmt"
	"net"
	"slices"
	"strings"
	"time"

	"github.com/holdfast-db/holdfast/internal/cli"
	"github.com/holdfast-db/holdfast/internal/health/diagnosis"
)

// nameRunesMax limits users and libraries, which share their line with many columns.
const nameRunesMax = 32

// topText formats at most q.Limit rows of each table. On a screen of a known width, clients get twice the rows of
// the other tables.
func topText(a *Activity, q *diagnosis.TopRequest, width int) string {
	page := report{width: width}
	fmt.Fprintf(&page, "%s over %v; ~ marks estimates\n", visible(strings.Join(a.Members, ", ")), q.Interval)
	if q.Totals {
		page.WriteString("the figures of clients are sums since the members started\n")
	}
	for _, m := range a.Missing {
		fmt.Fprintf(&page, "the clients of %s are missing: %s\n", visible(m.Member), visible(m.Error))
	}
	for _, notice := range a.Notices {
		fmt.Fprintln(&page, visible(notice))
	}
	clients := a.Clients[:min(len(a.Clients), q.Limit)]
	writeClients(&page, clients, q.Totals)
	if more := a.MoreClients + len(a.Clients) - len(clients); more > 0 {
		fmt.Fprintf(&page, "and %s\n", cli.Plural(more, "more row"))
	} else if len(clients) == 0 {
		page.WriteString("no client has sent a request\n")
	}
	writeHoldings(&page, clients, q.Totals)
	limit := q.Limit
	if width > 0 {
		limit = max(limit/2, 1)
	}
	var rows [][]string
	for _, k := range a.Keys[:min(len(a.Keys), limit)] {
		key := keyText(k.Key)
		if k.IsPrefix {
			key += "*"
		}
		rows = append(rows, []string{key, k.Method, number(k.Requests), size(k.Bytes), seconds(k.Work), clientText(k.Client)})
	}
	writeTable(&page, "BUSIEST KEYS|METHOD|~REQ/s|~BYTES/s|~WORK/s|RECENT CLIENT", rows)
	writeRequests(&page, "SLOW", a.Slow[:min(len(a.Slow), limit)], timesText)
	writeRequests(&page, "FAILED", a.Failed[:min(len(a.Failed), limit)], func(diagnosis.Times) string { return "" })
	return page.String()
}

// countsOf returns a client's totals or rates. perSecond adapts a heading likewise.
func countsOf(c *diagnosis.Client, totals bool) *diagnosis.Counts {
	if totals {
		return &c.Total
	}
	return &c.PerSecond
}

func perSecond(heading string, totals bool) string {
	if totals {
		return strings.ReplaceAll(heading, "/s", "")
	}
	return heading
}

func writeClients(page *report, clients []diagnosis.Client, totals bool) {
	var rows [][]string
	for _, c := range clients {
		n := countsOf(&c, totals)
		rows = append(rows, []string{clientText(c.Identity), shortened(c.Library, nameRunesMax), fmt.Sprint(c.Connections), number(n.Connects),
			cmp.Or(number(n.Requests), "0"), number(n.Errors), size(n.BytesIn), size(n.BytesOut), seconds(n.Work), seconds(n.Wait), c.Method})
	}
	writeTable(page, perSecond("CLIENT|LIBRARY|CONNS|NEW/s|REQ/s|ERR/s|IN/s|OUT/s|~WORK/s|WAIT/s|RECENT", totals), rows)
}

// writeHoldings lists the clients that have watchers or use leases.
func writeHoldings(page *report, clients []diagnosis.Client, totals bool) {
	var rows [][]string
	for _, c := range clients {
		watched, renewed := "", countsOf(&c, totals).Renewed
		if c.Watched != nil {
			watched = keyText(*c.Watched)
		}
		if c.Watchers > 0 || c.Total.Granted > 0 || renewed > 0 {
			rows = append(rows, []string{clientText(c.Identity), shortened(c.Library, nameRunesMax), number(float64(c.Watchers)), number(float64(c.Lag)),
				watched, number(c.Total.Granted), number(c.PerSecond.Granted), number(renewed)})
		}
	}
	writeTable(page, "CLIENT|LIBRARY|WATCHERS|LAG|LATEST WATCH|LEASES GRANTED|GRANTS/s|"+perSecond("RENEWALS/s", totals), rows)
}

func writeRequests(page *report, title string, requests []diagnosis.Request, times func(diagnosis.Times) string) {
	var rows [][]string
	for _, r := range requests {
		rows = append(rows, []string{r.Age.Round(time.Second).String() + " ago", fmt.Sprint(r.Count), r.Member, clientText(r.Client), r.Method,
			keyText(r.Key), times(r.Times), strings.TrimPrefix(r.Error, "etcdserver: ")})
	}
	writeTable(page, title+"|COUNT|MEMBER|CLIENT|METHOD|KEY|TIME|ERROR", rows)
}

// timesText gives a request's time, and the parts that have a tenth of that time or more.
func timesText(t diagnosis.Times) string {
	type part struct {
		name string
		took time.Duration
	}
	parts := []part{{"queue", t.Queue}, {"quorum", t.Quorum}, {"disk", t.Disk}, {"apply", t.Apply}, {"response", t.Response}, {"reader", t.Reader}}
	slices.SortStableFunc(parts, func(a, b part) int { return cmp.Compare(b.took, a.took) })
	var texts []string
	total := t.Spent() + t.Reader
	for _, p := range parts {
		if p.took > total/10 {
			texts = append(texts, fmt.Sprintf("%s %d%%", p.name, 100*p.took/total))
		}
	}
	return seconds(total.Seconds()) + ": " + strings.Join(texts, ", ")
}

// clientText returns USER@HOST:PORT, without the parts that are empty.
func clientText(id diagnosis.Identity) string {
	address, user := id.Host, shortened(id.User, nameRunesMax)
	if id.Port != "" {
		address = net.JoinHostPort(id.Host, id.Port)
	}
	if user == "" || address == "" || address == diagnosis.Others {
		return cmp.Or(address, user, "(no user)")
	}
	return user + "@" + address
}

// number, size and seconds return "" for 0.
func number(n float64) string {
	switch {
	case n <= 0:
		return ""
	case n < 10:
		return fmt.Sprintf("%.2g", n)
	}
	return fmt.Sprintf("%.0f", n)
}

func size(bytes float64) string {
	if bytes < 1 {
		return ""
	}
	return cli.BytesText(int64(bytes))
}

func seconds(s float64) string {
	switch {
	case s < 1e-6:
		return ""
	case s < 1e-3:
		return number(s*1e6) + "µs"
	case s < 1:
		return number(s*1e3) + "ms"
	}
	return number(s) + "s"
}
