// Package robustness sends the traffic of etcd's robustness tests to running members, and gives the recorded history
// to etcd's checkers. test_robustness.py starts the members and causes the faults.
//
// The two programs take turns. This one prints "traffic runs", and stops the traffic when it reads a line. It then
// prints "traffic ended", reads another line, and checks the history against FOLDER/log.json.
package robustness

import (
	"bufio"
	"encoding/json"
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/anishathalye/porcupine"
	"github.com/stretchr/testify/require"
	"go.etcd.io/etcd/tests/v3/framework/e2e"
	"go.etcd.io/etcd/tests/v3/robustness/client"
	"go.etcd.io/etcd/tests/v3/robustness/identity"
	"go.etcd.io/etcd/tests/v3/robustness/model"
	"go.etcd.io/etcd/tests/v3/robustness/report"
	"go.etcd.io/etcd/tests/v3/robustness/traffic"
	"go.etcd.io/etcd/tests/v3/robustness/validate"
	"go.uber.org/zap"
	"go.uber.org/zap/zaptest"
)

var (
	endpoints   = flag.String("endpoints", "", "the members' addresses, with commas between them")
	trafficName = flag.String("traffic", "", "etcd-puts, etcd-leases or kubernetes")
	folder      = flag.String("folder", "", "holds log.json, and gets verdict.json, and a history that does not pass")
	checkLimit  = flag.Duration("check-limit", 5*time.Minute, "the longest search for a linear order")
)

var traffics = map[string]traffic.Traffic{
	"etcd-puts":   compactsByReads{traffic.EtcdPut},
	"etcd-leases": compactsByReads{traffic.EtcdPutDeleteLease},
	"kubernetes":  traffic.Kubernetes,
}

// A verdict has the result of each check, and counts what the checks had to look at.
// A check that did not run has an empty result.
type verdict struct {
	Checks      map[string]string `json:"checks"`
	Answered    int               `json:"answered"`
	Failed      int               `json:"failed"`
	OldReads    int               `json:"old_reads"`
	WatchEvents int               `json:"watch_events"`
}

// A member stands in for an etcd process. The traffic asks it only for its address.
type member struct {
	e2e.EtcdProcess
	address string
}

func (m member) EndpointsGRPC() []string { return []string{m.address} }

func TestHistory(t *testing.T) {
	load, known := traffics[*trafficName]
	require.True(t, known, "unknown traffic %q", *trafficName)
	log := zaptest.NewLogger(t)
	parent := bufio.NewScanner(os.Stdin)
	cluster := &e2e.EtcdProcessCluster{}
	for address := range strings.SplitSeq(*endpoints, ",") {
		cluster.Procs = append(cluster.Procs, member{address: address})
	}

	history := record(t, log, cluster, load, parent)
	require.NoError(t, client.CheckEndOfTestHashKV(t.Context(), cluster))
	fmt.Println("traffic ended")
	require.True(t, parent.Scan())

	persisted := persistedRequests(t, log, filepath.Join(*folder, "log.json"))
	narrowCalls(history)
	settings := validate.Config{ExpectRevisionUnique: load.ExpectUniqueRevision()}
	result := validate.ValidateAndReturnVisualize(log, settings, history, persisted, *checkLimit)
	if result.Linearization.Status != validate.Success {
		saveHistory(t, history, result.Linearization)
	}
	outcome := count(history)
	outcome.Checks = map[string]string{
		"assumptions":   result.Assumptions.String(),
		"linearization": result.Linearization.String(),
		"watches":       result.Watch.String(),
		"old revisions": result.Serializable.String(),
	}
	text, err := json.Marshal(outcome)
	require.NoError(t, err)
	require.NoError(t, os.WriteFile(filepath.Join(*folder, "verdict.json"), text, 0o644))
}

// record runs the traffic, and a watch of all keys at each member, until the parent writes a line.
func record(t *testing.T, log *zap.Logger, cluster *e2e.EtcdProcessCluster, load traffic.Traffic,
	parent *bufio.Scanner) []report.ClientReport {
	start, ids := time.Now(), identity.NewIDProvider()
	callers, watchers := client.NewSet(ids, start), client.NewSet(ids, start)

	lastRevision, watched := make(chan int64, 1), make(chan error, 1)
	go func() {
		watched <- client.CollectClusterWatchEvents(t.Context(), client.CollectClusterWatchEventsParam{
			Lg: log, Endpoints: cluster.EndpointsGRPC(), MaxRevisionChan: lastRevision, ClientSet: watchers})
	}()

	faults := make(chan report.FailpointInjection, 1)
	go func() {
		defer close(faults)
		fmt.Println("traffic runs")
		if parent.Scan() {
			// etcd's statistics expect one fault, so the whole run counts as that fault.
			faults <- report.FailpointInjection{End: time.Since(start)}
		}
	}()

	// The parent waits for numbers of writes, so a busy machine needs no lowest rate.
	rate := traffic.KeyValueHigh
	rate.MinimalQPS = 0
	// Each client of a paused member leaves an open write, and each such write multiplies the search for an order.
	rate.MemberClientCount = 2 * len(cluster.Procs)
	if *trafficName == "kubernetes" {
		// Each of these clients reads and writes at once. With twenty calls open during an election, the search
		// often did not end, because refused writes and reads fit in any order.
		rate.MemberClientCount, rate.ClusterClientCount = len(cluster.Procs), 1
	}
	// A failed delete stays open until the end of the history, because the log cannot tell whose it is.
	rate.MaxNonUniqueRequestConcurrency = 1
	profile := traffic.Profile{KeyValue: &rate, Watch: &traffic.WatchDefault, Compaction: &traffic.CompactionDefault}
	calls := traffic.SimulateTraffic(t.Context(), t, log, cluster, profile, load, faults, callers)
	lastRevision <- report.OperationsMaxRevision(calls)
	require.NoError(t, <-watched)
	return slices.Concat(calls, watchers.Reports())
}

func count(history []report.ClientReport) (counts verdict) {
	for _, caller := range history {
		for _, call := range caller.KeyValue {
			request, response := call.Input.(model.EtcdRequest), call.Output.(model.MaybeEtcdResponse)
			if response.Error != "" {
				counts.Failed++
				continue
			}
			counts.Answered++
			if request.Type == model.Range && request.Range.Revision != 0 {
				counts.OldReads++
			}
		}
		for _, watch := range caller.Watch {
			for _, response := range watch.Responses {
				counts.WatchEvents += len(response.Events)
			}
		}
	}
	return counts
}

// saveHistory writes what the clients saw, and a page that shows where the search for a linear order got stuck.
func saveHistory(t *testing.T, history []report.ClientReport, result validate.LinearizationResult) {
	text, err := json.Marshal(history)
	require.NoError(t, err)
	require.NoError(t, os.WriteFile(filepath.Join(*folder, "history.json"), text, 0o644))
	page := filepath.Join(*folder, "history.html")
	require.NoError(t, porcupine.VisualizePath(result.Model, result.Info, page))
	t.Log("The history is drawn in", page)
}
