// Package direct adapts public engines that call package os directly. Each Open function is an argument for
// crashtest.InDir, and also works on a real directory.
//
// results_test.go lists the results that course/crashtest/engines/README.md gives. stock_test.go runs `holdfast crashtest` on
// redirected_test.go, and then opens each failure's image with the unchanged engine on the real disk.
package direct
