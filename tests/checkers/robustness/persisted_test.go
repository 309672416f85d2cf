package robustness

import (
	"encoding/json"
	"os"
	"testing"

	"github.com/stretchr/testify/require"
	"go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/server/v3/storage/datadir"
	"go.etcd.io/etcd/server/v3/storage/wal"
	"go.etcd.io/etcd/tests/v3/robustness/model"
	"go.etcd.io/etcd/tests/v3/robustness/report"
	"go.etcd.io/raft/v3/raftpb"
	"go.uber.org/zap"
	"google.golang.org/protobuf/encoding/protojson"
	"google.golang.org/protobuf/proto"
)

// persistedRequests reads a JSON list of the requests in cairn's log. It writes them into a WAL of etcd and lets etcd's
// own reader translate them, so that no code of ours decides what a request means to the model.
func persistedRequests(t *testing.T, log *zap.Logger, file string) []model.EtcdRequest {
	text, err := os.ReadFile(file)
	require.NoError(t, err)
	var requests []json.RawMessage
	require.NoError(t, json.Unmarshal(text, &requests))

	var entries []*raftpb.Entry
	for position, asJSON := range requests {
		request := &etcdserverpb.InternalRaftRequest{}
		require.NoError(t, protojson.Unmarshal(asJSON, request))
		data, err := proto.Marshal(request)
		require.NoError(t, err)
		entries = append(entries, &raftpb.Entry{Term: new(uint64(1)), Index: new(uint64(position + 1)), Data: data})
	}

	directory := t.TempDir()
	writer, err := wal.Create(log, datadir.ToWALDir(directory), nil)
	require.NoError(t, err)
	require.NoError(t, writer.Save(&raftpb.HardState{Term: new(uint64(1)), Commit: new(uint64(len(entries)))}, entries))
	require.NoError(t, writer.Close())

	persisted, err := report.PersistedRequests(log, []string{directory})
	require.NoError(t, err)
	require.Len(t, persisted, len(requests))
	return persisted
}
