package main

import (
	"bytes"
	"runtime/debug"
	"strings"
	"time"

	cdx "github.com/CycloneDX/cyclonedx-go"
)

// componentsOf lists the binary's modules in CycloneDX, from the build information that the linker has recorded.
func componentsOf(r *release) ([]byte, error) {
	main := component(cdx.ComponentTypeApplication, r.info.Main.Path, "v"+r.version)
	components := []cdx.Component{component(cdx.ComponentTypeLibrary, "stdlib", strings.TrimPrefix(r.info.GoVersion, "go"))}
	for _, m := range r.info.Deps {
		if m = used(m); m != nil {
			components = append(components, component(cdx.ComponentTypeLibrary, m.Path, m.Version))
		}
	}
	bom := cdx.NewBOM()
	bom.Metadata = &cdx.Metadata{Timestamp: r.time.Format(time.RFC3339), Component: &main}
	bom.Components = &components
	var out bytes.Buffer
	err := cdx.NewBOMEncoder(&out, cdx.BOMFileFormatJSON).SetPretty(true).Encode(bom)
	return out.Bytes(), err
}

func component(kind cdx.ComponentType, path, version string) cdx.Component {
	url := "pkg:golang/" + path + "@" + strings.ReplaceAll(version, "+", "%2B")
	return cdx.Component{BOMRef: url, Type: kind, Name: path, Version: version, PackageURL: url}
}

// used returns the module that stands for m.
func used(m *debug.Module) *debug.Module {
	if m.Replace != nil {
		return m.Replace
	}
	return m
}
