package identity

import (
	"context"
	"fmt"
	"net"
	"net/url"
	"slices"
	"time"

	"github.com/holdfast-db/holdfast/member/recovery"
	"github.com/holdfast-db/holdfast/server/settings"
)

const namesPause = time.Second

func (f Finder) names() settings.NameService {
	if f.Settings.Seams.Names != nil {
		return f.Settings.Seams.Names
	}
	return net.DefaultResolver
}

// waitForNames compares two lists of URLs, and tries again for a while if a host name
// has no address yet.
func (f Finder) waitForNames(a, b []string) (same bool, err error) {
	ctx, cancel := context.WithTimeout(f.Settings.StartContext(), recovery.NamesTimeout)
	defer cancel()
	for {
		same, err = sameURLs(ctx, f.names(), a, b)
		if err == nil {
			return same, nil
		}
		f.Log.Warn("waiting for a host name to resolve, to compare --initial-cluster with --initial-advertise-peer-urls", "reason", err.Error())
		f.announce("waiting for a host name to resolve: " + err.Error())
		select {
		case <-time.After(namesPause):
		case <-ctx.Done():
			return false, err
		}
	}
}

// sameLiterally compares two lists of URLs without a name service.
func sameLiterally(a, b []string) bool {
	return slices.Equal(settings.CanonicalURLs(a), settings.CanonicalURLs(b))
}

// sameURLs reports whether two lists of URLs lead to the same addresses: each URL of
// one has its own in the other, by name or by address (as in etcd).
func sameURLs(ctx context.Context, names settings.NameService, a, b []string) (bool, error) {
	a, b = settings.CanonicalURLs(a), settings.CanonicalURLs(b)
	if len(a) != len(b) || slices.Equal(a, b) {
		return len(a) == len(b), nil
	}
	for _, raw := range a {
		u, err := url.Parse(raw)
		if err != nil {
			return false, err
		}
		found := -1
		for i := range b {
			other, err := url.Parse(b[i])
			if err != nil {
				return false, err
			}
			if u.Scheme != other.Scheme {
				continue
			}
			same, err := sameAddress(ctx, names, u, other)
			if err != nil {
				return false, err
			}
			if same {
				found = i
				break
			}
		}
		if found < 0 {
			return false, nil
		}
		b = slices.Delete(b, found, found+1)
	}
	return true, nil
}

// sameAddress reports whether two URLs have the same port and the same host, by
// name or by address.
func sameAddress(ctx context.Context, names settings.NameService, a, b *url.URL) (bool, error) {
	switch {
	case settings.IsSocket(a) || settings.IsSocket(b):
		return a.String() == b.String(), nil
	case a.Port() != b.Port():
		return false, nil
	case settings.CanonicalHost(a.Hostname()) == settings.CanonicalHost(b.Hostname()):
		return true, nil
	}
	first, err := names.LookupHost(ctx, a.Hostname())
	if err != nil {
		return false, fmt.Errorf("%w: %w", recovery.ErrUnresolved, err)
	}
	second, err := names.LookupHost(ctx, b.Hostname())
	if err != nil {
		return false, fmt.Errorf("%w: %w", recovery.ErrUnresolved, err)
	}
	return slices.ContainsFunc(first, func(x string) bool {
		return slices.ContainsFunc(second, func(y string) bool { return settings.CanonicalHost(x) == settings.CanonicalHost(y) })
	}), nil
}
