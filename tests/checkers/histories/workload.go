package histories

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"os"
	"strconv"
	"sync"
	"sync/atomic"
	"time"
)

const (
	callLimit = 3 * time.Second
	// patience limits what must happen once all faults have healed.
	patience = 2 * time.Minute
)

// servers has each member's address for each API. The other fields are empty without TLS and logins.
type servers struct {
	Etcd, Consul, ZooKeeper          []string
	Authority, User, Password, Token string
	// Consul has the addresses of agents, and its sessions have no TTL.
	ThroughAgents bool
}

func (s *servers) tls() *tls.Config {
	if s.Authority == "" {
		return nil
	}
	trusted := x509.NewCertPool()
	trusted.AppendCertsFromPEM(must(os.ReadFile(s.Authority)))
	return &tls.Config{RootCAs: trusted}
}

type workload interface {
	// run sends traffic until the context ends, and then makes its last reads.
	run(traffic context.Context)
	progress() int64
	// judge saves a history that fails, under this path and an extension.
	judge(path string) verdict
}

type verdict struct {
	// Result is "legal", or begins with "illegal" or "undecided".
	Result string         `json:"result"`
	Counts map[string]int `json:"counts"`
	// LastError is the last error of a call. It can explain few successes or many unknown writes.
	LastError string `json:"last_error"`
}

// A recorder is the part that all workloads share. Its mutex also guards their histories.
type recorder struct {
	sync.Mutex
	successes atomic.Int64
	result    string // the first failure
	lastError string
}

// failed reports whether a call has returned an error, and keeps that error for the verdict.
func (r *recorder) failed(err error) bool {
	if err == nil {
		return false
	}
	r.Lock()
	defer r.Unlock()
	r.lastError = err.Error()
	return true
}

func (r *recorder) progress() int64 { return r.successes.Load() }

func (r *recorder) fail(format string, values ...any) {
	r.Lock()
	defer r.Unlock()
	if r.result == "" {
		r.result = fmt.Sprintf(format, values...)
	}
}

func (r *recorder) verdict(path string, history any, counts map[string]int) verdict {
	if r.result == "" {
		return verdict{"legal", counts, r.lastError}
	}
	check(os.WriteFile(path+".json", must(json.MarshalIndent(history, "", " ")), 0o644))
	return verdict{r.result, counts, r.lastError}
}

var (
	start   = time.Now()
	numbers atomic.Int64
)

// now is the one monotonic clock of all histories.
func now() time.Duration { return time.Since(start) }

func unique() string { return strconv.FormatInt(numbers.Add(1), 10) }

// pause waits for a random time of up to `most`. It returns false once the context has ended.
func pause(ctx context.Context, most time.Duration) bool {
	select {
	case <-ctx.Done():
	case <-time.After(rand.N(most)):
	}
	return ctx.Err() == nil
}

// limited returns the context for one call.
func limited() context.Context {
	ctx, cancel := context.WithTimeout(context.Background(), callLimit)
	context.AfterFunc(ctx, cancel)
	return ctx
}

// within repeats the attempt until it succeeds, or until the time is up.
func within(limit time.Duration, attempt func() bool) bool {
	ctx, cancel := context.WithTimeout(context.Background(), limit)
	defer cancel()
	for !attempt() {
		if !pause(ctx, 200*time.Millisecond) {
			return false
		}
	}
	return true
}

func check(err error) {
	if err != nil {
		panic(err)
	}
}

func must[T any](value T, err error) T {
	check(err)
	return value
}
