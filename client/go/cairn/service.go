package cairn

import (
	"context"
	"sort"
	"sync/atomic"

	api "cairn.dev/api/v1"
)

// Query selects instances of a service. An instance must match every field that is set.
type Query struct {
	Namespace string // empty means "default"
	Service   string
	Tags      []string
	Version   string
	Zone      string
	Metadata  map[string]string
	// WithUnhealthy also lists the instances that are starting, critical or draining.
	WithUnhealthy bool
}

func (q Query) selector() *api.Selector {
	return &api.Selector{
		Tags: q.Tags, Version: q.Version, Zone: q.Zone, Metadata: q.Metadata, OnlyHealthy: !q.WithUnhealthy,
	}
}

// Service is the list of a service's instances at one moment. Goroutines share it, so do not change it.
type Service struct {
	Instances []*Instance // ordered by id
	Cached    bool        // the list is the local copy

	picker atomic.Value // is made by the first pick
}

// Pick returns a healthy instance of the best priority, at random by weight, or ErrNoInstance.
// It skips the instances with the given ids, such as those that the caller has tried.
func (s *Service) Pick(avoidIDs ...string) (*Instance, error) { return s.PickFrom("", avoidIDs...) }

// PickFrom is Pick for a caller in a zone. Picks stay there until less than 5/7 of the zone's weight is usable.
func (s *Service) PickFrom(zone string, avoidIDs ...string) (*Instance, error) {
	prepared, _ := s.picker.Load().(*picker)
	if !prepared.isOf(s.Instances) {
		prepared = newPicker(s.Instances)
		s.picker.Store(prepared)
	}
	if instance := prepared.pick(zone, avoidIDs); instance != nil {
		return instance, nil
	}
	return nil, ErrNoInstance
}

// Discover reads the current instances. It needs a quorum. An unknown service has no instances.
func (c *Client) Discover(ctx context.Context, query Query) (*Service, error) {
	var response *api.DiscoverResponse
	err := c.call(ctx, within(c.options.Timeout, func(ctx context.Context, m *member) (err error) {
		response, err = api.NewRegistryClient(m.conn).Discover(ctx,
			&api.DiscoverRequest{Namespace: query.Namespace, Service: query.Service, Selector: query.selector()})
		return err
	}))
	if err != nil {
		return nil, err
	}
	return &Service{Instances: response.Instances}, nil
}

// WatchService follows the instances of a service. It returns when it has a list from the cluster or from the
// local copy.
func (c *Client) WatchService(ctx context.Context, query Query) (*Watch[*Service], error) {
	s := &serviceSource{
		watch: newWatch[*Service](),
		copy:  &listCopy{localCopy: c.localCopy("service", query)},
		request: &api.WatchRequest{
			Namespace: query.Namespace, Service: query.Service, Selector: query.selector(),
		},
	}
	s.watch.copy = s.copy
	return s.watch.start(ctx, c, "service "+query.Service, s)
}

// serviceSource builds lists from the responses of Registry.Watch.
type serviceSource struct {
	watch     *Watch[*Service]
	copy      *listCopy
	request   *api.WatchRequest
	instances []*Instance // ordered by id
}

func (s *serviceSource) open(ctx context.Context, m *member, clientName string) (func(func()) error, error) {
	s.request.ClientName = clientName
	stream, err := api.NewRegistryClient(m.conn).Watch(ctx, s.request)
	return func(arrived func()) error { return s.receive(stream, arrived) }, err
}

func (s *serviceSource) receive(stream api.Registry_WatchClient, arrived func()) error {
	for isFirstPart := true; ; isFirstPart = false {
		response, err := stream.Recv()
		if err != nil {
			return err
		}
		if response.FullState && isFirstPart {
			// If the stream breaks before the last part, the next stream must send the full state again.
			s.instances, s.request.AfterRevision = nil, 0
		}
		for _, change := range response.Changes {
			s.apply(change)
		}
		if response.FullState && !response.FullStateEnd {
			continue
		}
		arrived()
		s.request.AfterRevision = response.Header.GetRevision()
		if response.FullState || len(response.Changes) > 0 {
			s.publish()
		}
		return nil
	}
}

func (s *serviceSource) apply(change *api.InstanceChange) {
	id := change.Instance.GetId()
	place := sort.Search(len(s.instances), func(i int) bool { return s.instances[i].GetId() >= id })
	isKnown := place < len(s.instances) && s.instances[place].GetId() == id
	switch {
	case change.Removed && isKnown:
		s.instances = append(s.instances[:place], s.instances[place+1:]...)
	case isKnown:
		s.instances[place] = change.Instance
	case !change.Removed:
		s.instances = append(s.instances, nil)
		copy(s.instances[place+1:], s.instances[place:])
		s.instances[place] = change.Instance
	}
}

// publish gives the list to the copy first, so that Close writes each list that the program has seen.
func (s *serviceSource) publish() {
	s.copy.saveSoon(s.instances)
	s.watch.set(&Service{Instances: append([]*Instance{}, s.instances...)})
}

func (s *serviceSource) useLocalCopy() {
	var saved api.DiscoverResponse
	if s.copy.load(&saved) {
		s.watch.setIfEmpty(&Service{Instances: saved.Instances, Cached: true})
	}
}
