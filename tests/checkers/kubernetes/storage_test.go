// Package kubernetes runs one function of Kubernetes' storage tests against an empty cluster, through Kubernetes' etcd3
// store or its watch cache. test_kubernetes_storage.py starts a cluster for each case.
package kubernetes

import (
	"context"
	"flag"
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	"k8s.io/apiserver/pkg/features"
	"k8s.io/apiserver/pkg/storage"
	"k8s.io/apiserver/pkg/util/feature"
	"k8s.io/component-base/featuregate"
	gates "k8s.io/component-base/featuregate/testing"
)

var (
	endpoint = flag.String("endpoint", "", "the address of a member")
	caseName = flag.String("case", "", "a line that TestPrintCases prints")
)

// A testCase calls one function of the suite.
type testCase struct {
	name string
	call func(ctx context.Context, t *testing.T, s *subject)
	// Some functions fit one layer only: "store" or "cache".
	only string
	// The case runs with this feature on, with it off, or once in each way.
	with, without, withAndWithout featuregate.Feature
	// The pods of the case have no namespace.
	clusterScoped bool
}

// variants returns the cases by name, each with one layer and one setting of its feature.
func variants() map[string]testCase {
	all := map[string]testCase{}
	for _, layer := range []string{"store", "cache"} {
		for _, c := range cases {
			if c.only != "" && c.only != layer {
				continue
			}
			c.only = layer
			name := layer + "-" + c.name
			if c.withAndWithout == "" {
				all[name] = c
				continue
			}
			on, off := c, c
			on.with, off.without = c.withAndWithout, c.withAndWithout
			all[name+"-with-"+string(on.with)], all[name+"-without-"+string(off.without)] = on, off
		}
	}
	return all
}

func TestPrintCases(*testing.T) {
	fmt.Println(strings.Join(slices.Sorted(maps.Keys(variants())), "\n"))
}

func TestCase(t *testing.T) {
	c, known := variants()[*caseName]
	require.True(t, known, "unknown case %q", *caseName)
	if c.with != "" {
		gates.SetFeatureGateDuringTest(t, feature.DefaultFeatureGate, c.with, true)
	}
	if c.without != "" {
		gates.SetFeatureGateDuringTest(t, feature.DefaultFeatureGate, c.without, false)
	}
	s := newStore(t, *endpoint)
	if c.only == "cache" && c.clusterScoped {
		s.addCache(t, storage.NoNamespaceKeyFunc)
	} else if c.only == "cache" {
		s.addCache(t, storage.NamespaceKeyFunc)
	}
	if c.with == features.EtcdRangeStream {
		// A cleanup also waits for parallel subtests.
		t.Cleanup(func() { s.checkStreams(t) })
	}
	c.call(t.Context(), t, s)
}
