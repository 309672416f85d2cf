package robustness

import (
	"context"
	"math/rand/v2"
	"time"

	"go.etcd.io/etcd/tests/v3/robustness/client"
	"go.etcd.io/etcd/tests/v3/robustness/traffic"
)

// compactsByReads replaces the compactions of etcd's traffic. Those take the revision from one member's status, and
// panic while that member catches up after a restart.
type compactsByReads struct{ traffic.Traffic }

func (compactsByReads) RunCompactLoop(ctx context.Context, c *client.RecordingClient, run traffic.RunCompactLoopParam) {
	for {
		select {
		case <-run.Finish:
			return
		case <-time.After(run.Period):
		}
		limited, cancel := context.WithTimeout(ctx, traffic.RequestTimeout)
		if response, err := c.Get(limited, "key0"); err == nil {
			// Some of these revisions are in the future, and some are compacted. The checker judges the answer.
			_, _ = c.Compact(limited, max(2, response.Header.Revision+5-rand.Int64N(100)))
		}
		cancel()
	}
}
