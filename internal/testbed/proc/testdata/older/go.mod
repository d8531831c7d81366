// Marks the root of the module. Builds use one of the files etcd-*.mod instead (go build -modfile).
module older

go 1.26
