package cairn

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"sync"
	"sync/atomic"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/status"
)

// Watch follows a service or a configuration. It resumes on another member after a failure, and keeps its last
// value while the cluster is away. If it loses its login or its right, it keeps trying until it has them again.
type Watch[T any] struct {
	mutex   sync.Mutex
	value   T
	changed chan struct{} // is closed and replaced with each value
	ready   chan struct{} // is closed with the first value

	isLive  atomic.Bool           // a member with a leader serves the stream
	refusal atomic.Pointer[error] // nil unless the cluster refuses the stream at present

	keepsUnknown atomic.Bool // the value is a release that the cluster has never heard of

	farewell func()    // may be nil
	copy     *listCopy // nil for a configuration, which is saved at once

	client *Client
	stop   context.CancelFunc
	done   chan struct{}
	err    error // is valid when done is closed
}

// source supplies the values of a Watch.
type source interface {
	// open starts a stream that resumes the previous one. Each call of receive handles one complete response.
	// It calls arrived before it changes the value.
	open(ctx context.Context, m *member, clientName string) (receive func(arrived func()) error, err error)
	// useLocalCopy sets the value from the local copy, unless the watch has a value.
	useLocalCopy()
}

func newWatch[T any]() *Watch[T] {
	return &Watch[T]{changed: make(chan struct{}), ready: make(chan struct{}), done: make(chan struct{})}
}

// Current returns the latest value without a call to the cluster.
func (w *Watch[T]) Current() T {
	value, _ := w.latest()
	return value
}

// Updates returns a channel with the current value and then each new one. A slow reader skips values.
// The channel is closed when ctx or the watch ends.
func (w *Watch[T]) Updates(ctx context.Context) <-chan T {
	updates := make(chan T)
	go func() {
		defer close(updates)
		for ctx.Err() == nil && !isClosed(w.done) {
			value, changed := w.latest()
			// The channel is nil after the delivery, so the second pass only waits.
			for pending := updates; !isClosed(changed); pending = nil {
				select {
				case pending <- value:
				case <-changed:
				case <-ctx.Done():
					return
				case <-w.done:
					return
				}
			}
		}
	}()
	return updates
}

// Stale is true while no member with a leader keeps the value up to date, or while the watch keeps a release of a
// namespace that the cluster has never heard of.
func (w *Watch[T]) Stale() bool { return !w.isLive.Load() || w.keepsUnknown.Load() }

// Err returns the cluster's present refusal, such as a lost right, or ErrClosed after the client's Close.
// It is nil during an outage, and after the watch's own Close.
func (w *Watch[T]) Err() error {
	if isClosed(w.done) {
		return w.err
	}
	if refusal := w.refusal.Load(); refusal != nil {
		return *refusal
	}
	return nil
}

// Close ends the watch and waits for it. The report of a rejection is sent first.
// A rollout does not count a closed watch as lost, unless a panic has closed it.
func (w *Watch[T]) Close() {
	w.client.awaitVerdict(context.Background(), w)
	w.sayFarewell()
	w.stop()
	<-w.done
}

func (w *Watch[T]) sayFarewell() {
	if w.farewell != nil {
		w.farewell()
	}
}

func (w *Watch[T]) latest() (T, <-chan struct{}) {
	w.mutex.Lock()
	defer w.mutex.Unlock()
	return w.value, w.changed
}

func (w *Watch[T]) set(value T) {
	w.mutex.Lock()
	defer w.mutex.Unlock()
	w.value = value
	close(w.changed)
	w.changed = make(chan struct{})
	if !isClosed(w.ready) {
		close(w.ready)
	}
}

func (w *Watch[T]) setIfEmpty(value T) {
	w.mutex.Lock()
	defer w.mutex.Unlock()
	if !isClosed(w.ready) {
		w.value = value
		close(w.ready)
	}
}

// start runs the watch and waits for its first value. The name is for error messages.
func (w *Watch[T]) start(ctx context.Context, c *Client, name string, from source) (*Watch[T], error) {
	life, stop := context.WithCancel(c.life)
	w.client, w.stop = c, stop
	if w.copy != nil {
		c.copies.Store(w.copy, nil)
	}
	go func() {
		defer stop()
		err := w.runUntilClosed(life, c, name, from)
		if life.Err() == nil || err == ErrClosed {
			w.err = err
		}
		c.verdicts.Delete(w)
		if w.copy != nil {
			w.copy.flush()
			c.copies.Delete(w.copy)
		}
		close(w.done)
	}()

	patience, cancel := context.WithTimeout(ctx, c.options.Timeout)
	defer cancel()
	if w.wait(patience); patience.Err() == context.DeadlineExceeded {
		from.useLocalCopy()
	}
	w.wait(ctx)
	switch {
	case isClosed(w.ready):
		return w, nil
	case isClosed(w.done):
		return nil, w.err
	}
	w.Close()
	return nil, ctx.Err()
}

func (w *Watch[T]) wait(ctx context.Context) {
	select {
	case <-w.ready:
	case <-w.done:
	case <-ctx.Done():
	}
}

// runUntilClosed returns a refusal only if the watch has no value yet, so that a wrong start fails.
func (w *Watch[T]) runUntilClosed(ctx context.Context, c *Client, name string, from source) error {
	for {
		err := w.run(ctx, c, from)
		if ctx.Err() != nil || !isClosed(w.ready) {
			return err
		}
		// A program that only calls Current would not notice that its value has stopped changing.
		if last := w.refusal.Swap(&err); last == nil || (*last).Error() != err.Error() {
			c.options.OnError(fmt.Errorf("the watch of %s is refused, and keeps trying: %w", name, err))
		}
		backOff(ctx, longestPause)
	}
}

func (w *Watch[T]) run(ctx context.Context, c *Client, from source) error {
	failures, sawNoLeader := 0, false
	var returned <-chan struct{}
	follow := func(ctx context.Context, m *member) error {
		ctx, cancel := context.WithCancel(ctx)
		defer cancel()
		isAway := m != c.members[0]
		if isAway {
			go cancelOn(returned, ctx.Done(), cancel)
		}
		// With hasleader, a member that is cut off ends the stream instead of falling silent.
		// A watch without any value takes one answer from such a member, after all members have failed.
		takesStale := sawNoLeader && failures >= len(c.members) && !isClosed(w.ready)
		if !takesStale {
			ctx = metadata.AppendToOutgoingContext(ctx, "hasleader", "true")
		}
		defer w.isLive.Store(false)
		arrived := func() {
			c.hasHadAnswer.Store(true)
			w.refusal.Store(nil)
			if !takesStale {
				w.isLive.Store(true)
				m.failing.Store(false)
			}
		}
		receive, err := from.open(ctx, m, c.name())
		for err == nil {
			if err = receive(arrived); err == nil && takesStale {
				return nil
			}
		}
		if isAway && isClosed(returned) && status.Code(err) == codes.Canceled {
			return nil
		}
		failures, sawNoLeader = failures+1, sawNoLeader || says(err, textNoLeader)
		return asStreamEnd(err)
	}
	for {
		returned = *c.returned.Load()
		if err := c.call(ctx, follow); err != nil {
			return err
		}
		failures, sawNoLeader = 0, false
	}
}

func cancelOn(event, done <-chan struct{}, cancel context.CancelFunc) {
	select {
	case <-event:
		cancel()
	case <-done:
	}
}

func isClosed(channel <-chan struct{}) bool {
	select {
	case <-channel:
		return true
	default:
		return false
	}
}

// name names a watch in `cairn service subscribers` and `cairn config clients`.
func (c *Client) name() string {
	name := c.options.ClientName
	if service := c.service.Load(); name == "" && service != nil {
		name = *service
	} else if name == "" {
		path, _ := os.Executable()
		name = filepath.Base(path)
	}
	return plainText(name, 128)
}
