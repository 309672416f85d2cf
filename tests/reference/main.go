// This program is etcd, in the version that go.mod pins. Tests and benchmarks compare cairn with it.
package main

import (
	"os"

	"go.etcd.io/etcd/server/v3/etcdmain"
)

func main() {
	etcdmain.Main(os.Args)
}
