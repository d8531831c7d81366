// Package deploy validates the files in the deploy directory with the tools that consume them. The manifests must
// decode into Kubernetes' types with no unknown field, and Docker Compose's loader must accept the Compose file.
// promtool checks the alert rules and runs their unit tests. A Prometheus server that scrapes three members must answer
// every dashboard query.
//
//	make deploy-check
//
// This is a separate module, because Prometheus has hundreds of dependencies. A test in test/e2e, which `make
// test` runs, also checks that each member exports the series that these queries select.
package deploy
