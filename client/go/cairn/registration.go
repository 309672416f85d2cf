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
	client  *Client
	health  atomic.Pointer[health]
	changed chan struct{} // asks for a heartbeat now
	stop    context.CancelFunc
	stopped chan struct{}

	// The goroutine of keep owns these fields until it closes stopped.
	instance *Instance
	id       *api.InstanceId
	interval time.Duration
}

type health struct {
	state api.InstanceState
	note  string
}

// Register registers an instance and sends its heartbeats. If the registry loses the instance, the client
// registers it again. A TtlS of 0 means 10 seconds.
func (c *Client) Register(ctx context.Context, instance *Instance) (*Registration, error) {
	if instance == nil {
		return nil, errors.New("cairn: the instance is nil")
	}
	r := &Registration{
		client:   c,
		changed:  make(chan struct{}, 1),
		stopped:  make(chan struct{}),
		instance: proto.Clone(instance).(*Instance),
	}
	if instance.TtlS == 0 {
		r.instance.TtlS = defaultTTLSeconds
	}
	r.health.Store(&health{state: instance.State})
	if err := r.register(ctx); err != nil {
		return nil, err
	}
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
	select {
	case r.changed <- struct{}{}:
	default:
	}
	return nil
}

// Close stops the heartbeats and deregisters the instance. If that fails, the instance expires.
func (r *Registration) Close(ctx context.Context) error {
	r.stop()
	<-r.stopped
	if _, isOpen := r.client.registrations.LoadAndDelete(r); !isOpen {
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
		return nil
	}))
}

// keep also goes on after a refusal, because an operator can restore a user or a right.
func (r *Registration) keep(ctx context.Context) {
	defer close(r.stopped)
	ticker := time.NewTicker(r.interval)
	defer ticker.Stop()
	for {
		select {
		case <-ctx.Done():
			return
		case <-ticker.C:
		case <-r.changed:
		}
		if err := r.heartbeat(ctx); err != nil && ctx.Err() == nil {
			r.client.options.OnError(fmt.Errorf("cannot renew instance %s of %s: %w", r.id.Id, r.id.Service, err))
		}
	}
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
