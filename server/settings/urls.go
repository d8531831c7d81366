package settings

import (
	"cmp"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"net/url"
	"slices"
	"strings"
)

// parseURLs reads a list as etcd does: scheme http, https, unix or unixs, a
// host and port (for sockets: any name), no path. The result is sorted and
// written out again by URL.String.
func parseURLs(flag, list string) ([]*url.URL, error) {
	var out []*url.URL
	for _, raw := range items(list) {
		u, err := parseURL(raw)
		if err != nil {
			return nil, fmt.Errorf("--%s: %w", flag, err)
		}
		out = append(out, u)
	}
	if len(out) == 0 {
		return nil, fmt.Errorf("--%s: %w", flag, errNoURL)
	}
	slices.SortFunc(out, func(a, b *url.URL) int { return strings.Compare(a.String(), b.String()) })
	return out, nil
}

// CheckURLs returns an error for a flag's value that is not a list of URLs.
func CheckURLs(list string) error {
	all := items(list)
	for _, raw := range all {
		if _, err := parseURL(raw); err != nil {
			return err
		}
	}
	if len(all) == 0 {
		return errNoURL
	}
	return nil
}

var errNoURL = errors.New("no URL given")

// items returns the items of a list. Templates often leave a comma at its end.
func items(list string) []string {
	all := strings.Split(list, ",")
	for i := range all {
		all[i] = strings.TrimSpace(all[i])
	}
	return slices.DeleteFunc(all, func(item string) bool { return item == "" })
}

func parseURL(raw string) (*url.URL, error) {
	u, err := url.Parse(raw)
	if err != nil && strings.Contains(raw, "://") {
		return nil, err
	} else if err != nil { // 10.0.0.1:2379
		return nil, schemeError(raw)
	}
	switch u.Scheme {
	case "http", "https":
		if _, _, err := net.SplitHostPort(u.Host); err != nil {
			return nil, fmt.Errorf(`URL address does not have the form "host:port": %s; write %s://HOST:PORT`, raw, u.Scheme)
		}
		if u.Path != "" && u.Path != "/" {
			return nil, fmt.Errorf("URL must not contain a path: %s", raw)
		}
		u.Path = ""
	case "unix", "unixs":
		if u.Host+u.Path == "" {
			return nil, fmt.Errorf("URL has no socket path: %s", raw)
		}
	default:
		return nil, schemeError(raw)
	}
	return u, nil
}

// schemeError begins with etcd's words. If raw is a host, a port or both, the error has the URL to write.
func schemeError(raw string) error {
	err := fmt.Errorf("URL scheme must be http, https, unix, or unixs: %s", raw)
	if raw == "" || strings.Contains(raw, "/") {
		return err
	}
	host, port, splitErr := net.SplitHostPort(raw)
	switch {
	case strings.Trim(raw, "0123456789") == "":
		port = raw
	case splitErr != nil:
		host = strings.Trim(raw, "[]")
	}
	return fmt.Errorf("%w; write http://%s", err, net.JoinHostPort(cmp.Or(host, "127.0.0.1"), cmp.Or(port, "PORT")))
}

// checkBind refuses host names other than localhost: the addresses that a
// server listens on must not depend on a name service.
func checkBind(flag string, urls []*url.URL) error {
	for _, u := range urls {
		if IsSocket(u) || u.Hostname() == "localhost" || u.Hostname() == "" {
			continue
		}
		host, _, _ := strings.Cut(u.Hostname(), "%") // an IPv6 zone
		if net.ParseIP(host) == nil {
			return fmt.Errorf("--%s: expected IP in URL for binding (%s)", flag, u)
		}
	}
	return nil
}

// CanonicalHost returns one spelling for all spellings of a host name or IP address.
func CanonicalHost(host string) string {
	if ip, err := netip.ParseAddr(host); err == nil {
		return ip.Unmap().String()
	}
	return strings.ToLower(host)
}

// CanonicalURLs returns the URLs sorted, with one spelling for each host and port. The result is
// only for comparisons: IDs are derived from the original spelling, which is also the stored one.
func CanonicalURLs(urls []string) []string {
	out := slices.Clone(urls)
	for i, raw := range urls {
		if u, err := url.Parse(raw); err == nil && !IsSocket(u) && u.Port() != "" {
			u.Host = net.JoinHostPort(CanonicalHost(u.Hostname()), cmp.Or(strings.TrimLeft(u.Port(), "0"), "0"))
			out[i] = u.String()
		}
	}
	slices.Sort(out)
	return out
}

// MayBeSame reports whether two lists of URLs may lead to the same addresses, as far as
// that can be told without a name service.
func MayBeSame(a, b []string) bool {
	if a, b = CanonicalURLs(a), CanonicalURLs(b); slices.Equal(a, b) {
		return true
	}
	portsA, namedA := ports(a)
	portsB, namedB := ports(b)
	return slices.Equal(portsA, portsB) && (namedA || namedB)
}

// ports returns the schemes and ports of URLs, sorted, and whether one has a host name.
func ports(urls []string) (all []string, named bool) {
	for _, raw := range urls {
		u, err := url.Parse(raw)
		if err != nil || IsSocket(u) {
			all = append(all, raw)
			continue
		}
		all = append(all, u.Scheme+u.Port())
		named = named || u.Hostname() != "localhost" && net.ParseIP(u.Hostname()) == nil
	}
	slices.Sort(all)
	return all, named
}

func IsSocket(u *url.URL) bool { return strings.HasPrefix(u.Scheme, "unix") }

func IsTLS(u *url.URL) bool { return u.Scheme == "https" || u.Scheme == "unixs" }

func URLStrings(urls []*url.URL) []string {
	out := make([]string, len(urls))
	for i, u := range urls {
		out[i] = u.String()
	}
	return out
}

// parseCluster reads NAME=URL,NAME=URL… into sorted URLs by name.
func parseCluster(list string) (map[string][]string, error) {
	byName := map[string][]string{}
	for _, item := range items(list) {
		name, raw, ok := strings.Cut(item, "=")
		if !ok || name == "" || raw == "" {
			return nil, fmt.Errorf("--initial-cluster: %q is not NAME=URL", item)
		}
		u, err := parseURL(raw)
		if err != nil {
			return nil, fmt.Errorf("--initial-cluster: member %s: %w", name, err)
		}
		byName[name] = append(byName[name], u.String())
	}
	owner := map[string]string{}
	for name, urls := range byName {
		slices.Sort(urls)
		for _, u := range urls {
			if other, taken := owner[u]; taken {
				return nil, fmt.Errorf("--initial-cluster: %s and %s have the same peer URL %s", min(name, other), max(name, other), u)
			}
			owner[u] = name
		}
	}
	return byName, nil
}

// CheckOrigins checks the value of --cors: "*", or a list of origins. Browser extensions and apps have their own schemes.
func CheckOrigins(s string) error {
	if s == "*" || s == "" {
		return nil
	}
	for item := range strings.SplitSeq(s, ",") {
		item = strings.TrimSpace(item)
		u, err := url.Parse(item)
		switch {
		case err != nil || u.Scheme == "" || u.Host == "" || strings.Contains(u.Host, "*"):
			return fmt.Errorf("%q is not an origin: write SCHEME://HOST or SCHEME://HOST:PORT for each origin, or only * for all", item)
		case u.Path != "" && u.Path != "/":
			return fmt.Errorf("URL must not contain a path: %s; write %s://%s", item, u.Scheme, u.Host)
		}
	}
	return nil
}
