package cairn

import (
	"context"
	"sort"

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
}

// Pick returns a healthy instance of the best priority, at random by weight, or ErrNoInstance.
// It skips the instances with the given ids, such as those that the caller has tried.
func (s *Service) Pick(avoidIDs ...string) (*Instance, error) { return s.PickFrom("", avoidIDs...) }

// PickFrom is Pick for a caller in a zone. Picks stay there until less than 5/7 of the zone's weight is usable.
func (s *Service) PickFrom(zone string, avoidIDs ...string) (*Instance, error) {
	candidates := preferred(s.Instances, func(instance *Instance) bool {
		for _, id := range avoidIDs {
			if id == instance.Id {
				return false
			}
		}
		return true
	})
	if len(candidates) == 0 {
		return nil, ErrNoInstance
	}
	if zone != "" {
		candidates = preferZone(candidates, s.Instances, zone)
	}
	var total int64
	for _, instance := range candidates {
		total += weightOf(instance)
	}
	if total == 0 {
		return candidates[random()%uint64(len(candidates))], nil
	}
	for i, point := 0, int64(random()%uint64(total)); ; i++ {
		if point -= weightOf(candidates[i]); point < 0 {
			return candidates[i], nil
		}
	}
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
		copy:  c.localCopy("service", query),
		request: &api.WatchRequest{
			Namespace: query.Namespace, Service: query.Service, Selector: query.selector(),
		},
	}
	return s.watch.start(ctx, c, "service "+query.Service, s)
}

// serviceSource builds lists from the responses of Registry.Watch.
type serviceSource struct {
	watch     *Watch[*Service]
	copy      localCopy
	request   *api.WatchRequest
	instances map[string]*Instance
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
			s.instances, s.request.AfterRevision = map[string]*Instance{}, 0
		}
		for _, change := range response.Changes {
			if change.Removed {
				delete(s.instances, change.Instance.GetId())
			} else {
				s.instances[change.Instance.GetId()] = change.Instance
			}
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

func (s *serviceSource) publish() {
	list := make([]*Instance, 0, len(s.instances))
	for _, instance := range s.instances {
		list = append(list, instance)
	}
	sort.Slice(list, func(a, b int) bool { return list[a].Id < list[b].Id })
	s.watch.set(&Service{Instances: list})
	s.copy.save(&api.DiscoverResponse{Instances: list})
}

func (s *serviceSource) useLocalCopy() {
	var saved api.DiscoverResponse
	if s.copy.load(&saved) {
		s.watch.setIfEmpty(&Service{Instances: saved.Instances, Cached: true})
	}
}
