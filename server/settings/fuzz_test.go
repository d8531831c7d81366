package settings

import (
	"fmt"
	"slices"
	"strings"
	"testing"
)

// FuzzURLs: an accepted list is accepted again in its normal form, and
// parseURLs and CheckURLs agree.
func FuzzURLs(f *testing.F) {
	for _, list := range []string{"http://localhost:2379", "https://[::1]:2380,http://127.0.0.1:1/", "unix:///run/p.sock,unixs://p:1", "",
		"http://a:1,", "ftp://a:1", "http://a", "http://a:1/x", "http://[fe80::1%25lo]:1", "http://a:1?x#y", "http://u:p@a:1", "http://a:%31"} {
		f.Add(list)
	}
	f.Fuzz(func(t *testing.T, list string) {
		urls, err := parseURLs("flag", list)
		if checked := CheckURLs(list); (checked == nil) != (err == nil) {
			t.Fatalf("%q: %v and %v", list, err, checked)
		}
		if err != nil {
			return
		}
		_ = checkBind("flag", urls)
		written := strings.Join(URLStrings(urls), ",")
		again, err := parseURLs("flag", written)
		if err != nil || !slices.Equal(URLStrings(again), URLStrings(urls)) {
			t.Fatalf("%q is written %q, which is %q, %v", list, written, URLStrings(again), err)
		}
	})
}

// FuzzInitialCluster: the parsed members are those of the list, and no URL
// belongs to two of them.
func FuzzInitialCluster(f *testing.F) {
	for _, list := range []string{"default=http://localhost:2380", "a=http://a:1,b=http://b:1,a=http://a:2", "a=http://a:1,b=http://a:1",
		"a", "=http://a:1", "a=", "a=http://a:1,", " a = http://a:1", "a=http://a:1,a=http://a:1", "a==http://a:1"} {
		f.Add(list)
	}
	f.Fuzz(func(t *testing.T, list string) {
		members, err := parseCluster(list)
		if err != nil {
			return
		}
		owner := map[string]string{}
		var written []string
		for name, urls := range members {
			for _, u := range urls {
				if other, taken := owner[u]; taken && other != name || name == "" || !slices.IsSorted(urls) {
					t.Fatalf("%q: %q of %q and %q", list, u, name, other)
				}
				owner[u] = name
				written = append(written, name+"="+u)
			}
		}
		again, err := parseCluster(strings.Join(written, ","))
		if err != nil || fmt.Sprint(again) != fmt.Sprint(members) {
			t.Fatalf("%q became %v, %v", list, again, err)
		}
	})
}
