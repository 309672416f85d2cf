package cairn

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"sync"

	"google.golang.org/grpc/metadata"
)

// Watch follows a service or a configuration. It resumes on another member after a failure, and keeps its last
// value while the cluster is away. It ends if the cluster refuses its login or its right.
// Err and Options.OnError then have the refusal.
type Watch[T any] struct {
	mutex   sync.Mutex
	value   T
	changed chan struct{} // is closed and replaced with each value
	ready   chan struct{} // is closed with the first value

	client *Client
	stop   context.CancelFunc
	done   chan struct{}
	err    error // is valid when done is closed
}

// source supplies the values of a Watch.
type source interface {
	// open starts a stream that resumes the previous one. Each call of receive handles one complete response.
	open(context.Context, *member) (receive func() error, err error)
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

// Err returns why the watch has ended. It is nil while the watch runs, and after the watch's own Close.
func (w *Watch[T]) Err() error {
	if !isClosed(w.done) {
		return nil
	}
	return w.err
}

// Close ends the watch and waits for it. The report of a rejection is sent first.
func (w *Watch[T]) Close() {
	w.client.awaitVerdict(context.Background(), w)
	w.stop()
	<-w.done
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
	go func() {
		defer stop()
		err := w.run(life, c, from)
		isRefused := life.Err() == nil
		if isRefused || err == ErrClosed {
			w.err = err
		}
		c.verdicts.Delete(w)
		close(w.done)
		// A program that only calls Current would not notice that its value has stopped changing.
		if isRefused && isClosed(w.ready) {
			c.options.OnError(fmt.Errorf("the watch of %s has ended: %w", name, err))
		}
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

func (w *Watch[T]) run(ctx context.Context, c *Client, from source) error {
	leaderless := 0 // how many streams were refused because the member has no leader
	follow := func(ctx context.Context, m *member) error {
		ctx, cancel := context.WithCancel(ctx)
		defer cancel()
		// With hasleader, a member that is cut off ends the stream instead of falling silent.
		// A watch without any value takes one answer from such a member.
		takesStale := leaderless >= len(c.members) && !isClosed(w.ready)
		if !takesStale {
			ctx = metadata.AppendToOutgoingContext(ctx, "hasleader", "true")
		}
		receive, err := from.open(ctx, m)
		for err == nil {
			if err = receive(); err == nil {
				m.failing.Store(false)
				if takesStale {
					return nil
				}
			}
		}
		if says(err, textNoLeader) {
			leaderless++
		}
		return asStreamEnd(err)
	}
	for {
		if err := c.call(ctx, follow); err != nil {
			return err
		}
		leaderless = 0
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

// programName names a watch in `cairn service subscribers` and `cairn config clients`.
func programName() string {
	path, _ := os.Executable()
	return plainText(filepath.Base(path), 128)
}
