// Marks the root of the module. Builds use one of the files etcd-*.mod instead (go build -modfile).
// Each file has the last patch of an older etcd, with the libraries and the Go version that this patch requires.
module older

go 1.26
