package main

import (
	"errors"
	"fmt"
	"net"
	"time"

	"github.com/holdfast-db/holdfast/bench/internal/replbench"
)

var programs = []replbench.Other{{Name: "etcd", Start: startEtcd}, {Name: "dragonboat", Start: startDragonboat}, {Name: "hashicorp", Start: startHashicorp}}

// freeAddresses returns loopback addresses that were free a moment ago.
func freeAddresses(n int) (list []string, err error) {
	for range n {
		l, err := net.Listen("tcp", "127.0.0.1:0")
		if err != nil {
			return nil, err
		}
		defer l.Close()
		list = append(list, l.Addr().String())
	}
	return list, nil
}

// wait for a leader, for so long that only a machine that stands still has none.
func wait(until func() bool) error {
	for began := time.Now(); !until(); time.Sleep(time.Millisecond) {
		if time.Since(began) > 30*time.Second {
			return errors.New("there is no leader after 30 s")
		}
	}
	return nil
}

func closeAll(what string, closes []func() error) error {
	var errs []error
	for _, c := range closes {
		if err := c(); err != nil {
			errs = append(errs, fmt.Errorf("%s: %w", what, err))
		}
	}
	return errors.Join(errs...)
}
