package robustness

import (
	"maps"
	"slices"

	"github.com/anishathalye/porcupine"
	"go.etcd.io/etcd/tests/v3/robustness/model"
	"go.etcd.io/etcd/tests/v3/robustness/report"
)

// narrowCalls delays the start of each call until all calls with a lower revision have started. It cannot have taken
// effect earlier. The search tries calls in the order of their starts, so it then has to turn back less often.
//
// A later start only removes possible orders. So a mistake here can fail a legal history, but cannot pass another.
func narrowCalls(history []report.ClientReport) {
	byRevision := groupByRevision(allCalls(history), watchedPuts(history))
	starts := map[*porcupine.Operation]int64{}
	var latestStart int64
	for _, revision := range slices.Sorted(maps.Keys(byRevision)) {
		earliest := latestStart + 1
		for _, each := range byRevision[revision] {
			if each.response.Error == "" && each.times.Return <= earliest {
				return // The history is not legal. It stays as it is, for the checker to explain.
			}
			starts[each.times] = max(each.times.Call, earliest)
			latestStart = max(latestStart, starts[each.times])
		}
	}
	for times, start := range starts {
		// Only the end of a failed write can move. The checker ignores it, but demands that it follows the start.
		times.Call, times.Return = start, max(times.Return, start+1)
	}
}

type call struct {
	times    *porcupine.Operation
	request  model.EtcdRequest
	response model.MaybeEtcdResponse
}

func allCalls(history []report.ClientReport) (calls []call) {
	for _, caller := range history {
		for i, each := range caller.KeyValue {
			calls = append(calls,
				call{&caller.KeyValue[i], each.Input.(model.EtcdRequest), each.Output.(model.MaybeEtcdResponse)})
		}
	}
	return calls
}

// groupByRevision leaves out the calls whose revision is unknown. A watch may show the revision of a failed put.
func groupByRevision(calls []call, watched map[model.PutOptions]int64) map[int64][]call {
	groups := map[int64][]call{}
	for _, each := range calls {
		revision := each.response.Revision
		if each.response.Error != "" && each.request.Type == model.Txn {
			for _, part := range each.request.Txn.AllOperations() {
				revision = max(revision, watched[model.PutOptions{Key: part.Put.Key, Value: part.Put.Value}])
			}
		}
		if revision > 0 {
			groups[revision] = append(groups[revision], each)
		}
	}
	return groups
}

// watchedPuts returns the revision of each put. The traffic never writes a value twice.
func watchedPuts(history []report.ClientReport) map[model.PutOptions]int64 {
	revisions := map[model.PutOptions]int64{}
	for _, caller := range history {
		for _, watch := range caller.Watch {
			for _, response := range watch.Responses {
				for _, event := range response.Events {
					if event.Type == model.PutOperation {
						revisions[model.PutOptions{Key: event.Key, Value: event.Value}] = event.Revision
					}
				}
			}
		}
	}
	return revisions
}
