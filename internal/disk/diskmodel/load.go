package diskmodel

import (
	"embed"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"strings"
)

//go:embed profiles/*.txt
var profiles embed.FS

// Names lists the built-in profiles.
func Names() (names []string) {
	files, _ := profiles.ReadDir("profiles") // embedded, so it can't fail
	for _, f := range files {
		names = append(names, strings.TrimSuffix(f.Name(), ".txt"))
	}
	return names
}

// builtIn returns the profile with this name, or nil.
func builtIn(name string) *Profile {
	text, err := profiles.ReadFile("profiles/" + name + ".txt")
	if err != nil {
		return nil
	}
	p, err := Parse(string(text))
	if err != nil {
		panic(err) // a test parses each built-in profile
	}
	return p
}

// Usage describes the values of --disk-profile.
func Usage() string {
	return `a file from "holdfast bench fsync --save-profile", or a built-in model: ` + strings.Join(Names(), ", ")
}

// Load returns the profile in the named file, or else the built-in profile with that name. Commands pass os.Open.
func Load[File io.ReadCloser](name string, open func(string) (File, error)) (*Profile, error) {
	var text []byte
	file, err := open(name)
	if err == nil {
		defer file.Close()
		text, err = io.ReadAll(io.LimitReader(file, textMax+1))
	}
	if err != nil {
		if p := builtIn(name); p != nil {
			return p, nil
		}
		if errors.Is(err, fs.ErrNotExist) {
			return nil, fmt.Errorf("there is no profile %q; use %s", name, Usage())
		}
		return nil, err
	}
	p, err := Parse(string(text))
	if err != nil {
		return nil, fmt.Errorf("%s: %w", name, err)
	}
	return p, nil
}
