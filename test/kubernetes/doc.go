// Package kubernetes runs the Kubernetes API server and controllers with a Holdfast cluster as their only store. It
// contains only tests.
//
//	make kubernetes
//
// The API server is a demanding client. It holds a watch for each resource type, paginates long lists at a fixed
// revision, writes with transactions that compare revisions, expires events with leases, and compacts the history
// itself. The controllers also reconcile deploy/kubernetes/holdfast.yaml, which tests that manifest. No container is
// started.
//
// The tests are skipped unless kube-apiserver, kube-controller-manager, kube-scheduler and kubectl are on the PATH (the
// conda packages kubernetes-server and kubernetes-client provide them). HOLDFAST_BIN=bin/etcd runs them against etcd.
package kubernetes
