// Command exported cuts down what `apidiff -m -w FILE MODULE` writes to what a comparison needs: the packages that
// other programs can import, and of types of other packages only the names, by which apidiff compares them. One and a
// half megabytes become some tens of kilobytes.
//
//	go run ./exported FILE SMALLER-FILE
package main

import (
	"archive/zip"
	"bytes"
	"compress/flate"
	"fmt"
	"go/token"
	"go/types"
	"io"
	"os"
	"strings"

	"golang.org/x/tools/go/gcexportdata"
)

func main() {
	if len(os.Args) != 3 {
		fmt.Fprintln(os.Stderr, "usage: exported FILE SMALLER-FILE")
		os.Exit(2)
	}
	if err := cut(os.Args[1], os.Args[2]); err != nil {
		fmt.Fprintln(os.Stderr, "exported:", err)
		os.Exit(1)
	}
}

// cut reads and writes the zip archive of apidiff: a file "module" with the module's path, and PACKAGE.x with the
// export data of each package.
func cut(from, to string) error {
	in, err := zip.OpenReader(from)
	if err != nil {
		return err
	}
	defer in.Close()
	var b bytes.Buffer
	out := zip.NewWriter(&b)
	out.RegisterCompressor(zip.Deflate, func(w io.Writer) (io.WriteCloser, error) { return flate.NewWriter(w, flate.BestCompression) })
	for _, entry := range in.File {
		data, err := read(entry)
		if err != nil {
			return err
		}
		if path, ok := strings.CutSuffix(entry.Name, ".x"); ok {
			if data, err = cutPackage(path, data); err != nil {
				return fmt.Errorf("%s: %w", path, err)
			}
		}
		if data == nil {
			continue
		}
		w, err := out.Create(entry.Name)
		if err != nil {
			return err
		}
		if _, err := w.Write(data); err != nil {
			return err
		}
	}
	if err := out.Close(); err != nil {
		return err
	}
	return os.WriteFile(to, b.Bytes(), 0o644)
}

func read(entry *zip.File) ([]byte, error) {
	r, err := entry.Open()
	if err != nil {
		return nil, err
	}
	defer r.Close()
	return io.ReadAll(r)
}

// systemTests is the prefix of the packages that are importable only because the tree shows them at its top level.
const systemTests = "github.com/holdfast-db/holdfast/test/"

// cutPackage returns nil for a package that nobody outside can import, and for a system test.
func cutPackage(path string, data []byte) ([]byte, error) {
	full, err := gcexportdata.Read(bytes.NewReader(data), token.NewFileSet(), map[string]*types.Package{}, path)
	if err != nil {
		return nil, err
	}
	if full.Name() == "main" || strings.Contains(path+"/", "/internal/") || strings.HasPrefix(path, systemTests) {
		return nil, nil
	}
	if exportsGenerics(full) {
		return data, nil // the cutter can't copy type parameters
	}
	var b bytes.Buffer
	err = gcexportdata.Write(&b, token.NewFileSet(), newCutter(full).cut())
	return b.Bytes(), err
}

func exportsGenerics(p *types.Package) bool {
	for _, name := range p.Scope().Names() {
		t, ok := p.Scope().Lookup(name).Type().(interface{ TypeParams() *types.TypeParamList })
		if ok && token.IsExported(name) && t.TypeParams().Len() > 0 {
			return true
		}
	}
	return false
}
