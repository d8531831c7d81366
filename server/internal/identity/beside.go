package identity

import (
	"github.com/holdfast-db/holdfast/internal/disk"
	"github.com/holdfast-db/holdfast/member/recovery"
)

// Beside is declared here because the released API of package server names this type.
type Beside recovery.ExtraFile

// ListBeside is recovery.ListExtraFiles with that type.
func ListBeside(fs disk.FS, dirs ...string) (list []Beside, err error) {
	found, err := recovery.ListExtraFiles(fs, dirs...)
	for _, b := range found {
		list = append(list, Beside(b))
	}
	return list, err
}
