package main

import "testing"

func TestPackageVersion(t *testing.T) {
	for module, want := range map[string]string{
		"v0.7.0":                               "0.7.0",
		"v0.7.0-rc.1":                          "0.7.0-rc.1",
		"v0.0.0-20261223120000-abcdef123456":   "0.7.0-20261223120000-abcdef123456",
		"v0.6.1-0.20261223120000-abcdef123456": "0.7.0-20261223120000-abcdef123456",
		"v0.8.0":                               "",
	} {
		if got, err := packageVersion("0.7.0", module); got != want || (err != nil) != (want == "") {
			t.Errorf("%s: got %q, %v; want %q", module, got, err, want)
		}
	}
}
