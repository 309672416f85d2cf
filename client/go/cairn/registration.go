package cairn

import (
	"context"
	"errors"
	"fmt"
	"sync/atomic"
	"time"

	api "cairn.dev/api/v1"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"
)

const defaultTTLSeconds = 10

// Registration keeps one instance registered.
type Registration struct {
	client     *Client
	health     atomic.Pointer[health]
	drainNote  atomic.Pointer[string] // nil until the program asks for a drain
	changed    chan struct{}          // asks for a heartbeat now
	registered chan struct{}          // is closed with the first registration
	drained    chan struct{}          // is closed with the first drain
	stop       context.CancelFunc
	stopped    chan struct{}

	// The goroutine of keep owns these fields until it closes stopped.
	instance          *Instance
	id                *api.InstanceId // nil until the instance is registered
	interval          time.Duration
	drainedGeneration int64
	lastWarning       string
}

type health struct {
	state api.InstanceState
	note  string
}

// Register registers an instance and sends its heartbeats. If the registry loses the instance, the client
// registers it again. A TtlS of 0 means 10 seconds, and an empty Id means HOST:PORT.
//
// During an outage, Register returns after twice Options.Timeout, and the registration goes on in the background.
// If ctx ends earlier, Register fails.
func (c *Client) Register(ctx context.Context, instance *Instance) (*Registration, error) {
	if instance == nil {
		return nil, errors.New("cairn: the instance is nil")
	}
	r := &Registration{
		client:     c,
		changed:    make(chan struct{}, 1),
		stopped:    make(chan struct{}),
		registered: make(chan struct{}),
		drained:    make(chan struct{}),
		interval:   longestPause,
		instance:   proto.Clone(instance).(*Instance),
	}
	if instance.TtlS == 0 {
		r.instance.TtlS = defaultTTLSeconds
	}
	if instance.Id == "" {
		r.instance.Id = instance.Address
		if len(instance.Ports) > 0 {
			r.instance.Id = HostPort(instance, "")
		}
	}
	r.health.Store(&health{state: instance.State})
	patience, cancel := context.WithTimeout(ctx, 2*c.options.Timeout)
	defer cancel()
	if err := r.register(patience); err != nil {
		if !errors.Is(err, context.DeadlineExceeded) || ctx.Err() != nil {
			return nil, err
		}
		r.sendSoon()
	}
	service := r.instance.Service
	c.service.CompareAndSwap(nil, &service)
	life, stop := context.WithCancel(c.life)
	r.stop = stop
	c.registrations.Store(r, nil)
	go r.keep(life)
	return r, nil
}

// SetState sets the state that the heartbeats report, and sends one now. The note gives the reason.
func (r *Registration) SetState(state api.InstanceState, note string) error {
	if state < Starting || state > Critical {
		return errors.New("cairn: the state must be Starting, Passing, Warning or Critical")
	}
	r.health.Store(&health{state, plainText(note, maxNoteBytes)})
	r.sendSoon()
	return nil
}

// ID returns the id of the instance.
func (r *Registration) ID() string { return r.instance.Id }

// Registered is false until the cluster has accepted the instance for the first time.
func (r *Registration) Registered() bool { return isClosed(r.registered) }

// Drain takes the instance out of use, so that it can finish its work before Close.
// If ctx ends first, the drain is still sent as soon as possible.
func (r *Registration) Drain(ctx context.Context, note string) error {
	note = plainText(note, maxNoteBytes)
	r.drainNote.Store(&note)
	r.sendSoon()
	select {
	case <-r.drained:
		return nil
	case <-r.stopped:
		return ErrClosed
	case <-ctx.Done():
		return ctx.Err()
	}
}

func (r *Registration) sendSoon() {
	select {
	case r.changed <- struct{}{}:
	default:
	}
}

// Close stops the heartbeats and deregisters the instance. If that fails, the instance expires.
func (r *Registration) Close(ctx context.Context) error {
	r.stop()
	<-r.stopped
	if _, isOpen := r.client.registrations.LoadAndDelete(r); !isOpen || r.id == nil {
		return nil
	}
	removal := &api.DeregisterRequest{Instances: []*api.InstanceId{r.id}}
	return r.client.call(ctx, within(r.client.options.Timeout, func(ctx context.Context, m *member) error {
		_, err := api.NewRegistryClient(m.conn).Deregister(ctx, removal)
		return err
	}))
}

func (r *Registration) register(ctx context.Context) error {
	return r.client.call(ctx, within(r.client.options.Timeout, func(ctx context.Context, m *member) error {
		r.instance.State = r.health.Load().state
		response, err := api.NewRegistryClient(m.conn).Register(ctx,
			&api.RegisterRequest{Instances: []*Instance{r.instance}})
		if err != nil {
			return err
		}
		if len(response.Results) != 1 {
			return errors.New("cairn: the answer to the registration has no result")
		}
		result := response.Results[0]
		if result.Code != 0 {
			return status.Error(codes.Code(result.Code), result.Error)
		}
		r.id = &api.InstanceId{
			Namespace: r.instance.Namespace, Service: r.instance.Service, Id: r.instance.Id, Generation: result.Generation,
		}
		r.interval = time.Duration(result.TtlS) * time.Second / 3 // The registry may have raised the TTL.
		if warning := result.GetWarning(); warning != "" && warning != r.lastWarning {
			r.lastWarning = warning
			r.client.options.OnError(errors.New(warning))
		}
		if !r.Registered() {
			close(r.registered)
		}
		return nil
	}))
}

// keep also goes on after a refusal, because an operator can restore a user or a right.
func (r *Registration) keep(ctx context.Context) {
	defer close(r.stopped)
	interval, lastRefusal := r.interval, ""
	ticker := time.NewTicker(interval)
	defer ticker.Stop()
	for {
		select {
		case <-ctx.Done():
			return
		case <-ticker.C:
		case <-r.changed:
		}
		if err := r.renew(ctx); err == nil {
			lastRefusal = ""
		} else if ctx.Err() == nil && err.Error() != lastRefusal {
			lastRefusal = err.Error()
			r.client.options.OnError(fmt.Errorf("cannot renew instance %s of %s: %w", r.instance.Id, r.instance.Service, err))
		}
		if interval != r.interval {
			interval = r.interval
			ticker.Reset(interval)
		}
	}
}

func (r *Registration) renew(ctx context.Context) error {
	send := r.heartbeat
	if r.id == nil {
		send = r.register
	}
	if err := send(ctx); err != nil {
		return err
	}
	// A registration ends a drain, so each new generation is drained again.
	note := r.drainNote.Load()
	if note == nil || r.drainedGeneration == r.id.Generation {
		return nil
	}
	return r.client.call(ctx, within(r.client.options.Timeout, func(ctx context.Context, m *member) error {
		if _, err := api.NewRegistryClient(m.conn).Drain(ctx, &api.DrainRequest{Instance: r.id, Note: *note}); err != nil {
			return err
		}
		if r.drainedGeneration = r.id.Generation; !isClosed(r.drained) {
			close(r.drained)
		}
		return nil
	}))
}

func (r *Registration) heartbeat(ctx context.Context) error {
	// A silent member must leave time to reach another member within the TTL.
	limit := r.interval
	if limit > r.client.options.Timeout {
		limit = r.client.options.Timeout
	}
	var response *api.HeartbeatResponse
	err := r.client.call(ctx, within(limit, func(ctx context.Context, m *member) (err error) {
		health := r.health.Load()
		response, err = api.NewRegistryClient(m.conn).Heartbeat(ctx, &api.HeartbeatRequest{
			Heartbeats: []*api.Heartbeat{{Instance: r.id, State: health.state, Note: health.note}},
		})
		return err
	}))
	if err == nil && len(response.NotFound) > 0 {
		return r.register(ctx)
	}
	return err
}
