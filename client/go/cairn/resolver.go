package cairn

import (
	"context"
	"encoding/json"
	"fmt"
	"net/url"
	"strings"

	"google.golang.org/grpc/resolver"
	"google.golang.org/grpc/serviceconfig"
)

// Resolver returns a gRPC name resolver for grpc.WithResolvers or resolver.Register. It resolves targets such as
//
//	cairn:///web
//	cairn:///web?namespace=shop&port=grpc&tag=blue&version=1.4&zone=north
//
// Calls go round robin to the healthy instances of the best priority. Without port, they use the first port.
//
// gRPC ignores grpc.WithDefaultServiceConfig beside this resolver. Pass that text to ResolverWithServiceConfig.
func (c *Client) Resolver() resolver.Builder { return c.ResolverWithServiceConfig("{}") }

// ResolverWithServiceConfig is Resolver with the application's retries, timeouts and balancer, in gRPC's JSON form.
// Calls go round robin unless the text names a balancer.
func (c *Client) ResolverWithServiceConfig(serviceConfig string) resolver.Builder {
	return resolverBuilder{c, serviceConfig}
}

type resolverBuilder struct {
	client        *Client
	serviceConfig string
}

// withRoundRobin returns a text that is no JSON object unchanged, so that gRPC reports the error.
func withRoundRobin(serviceConfig string) string {
	var fields map[string]json.RawMessage
	if json.Unmarshal([]byte(serviceConfig), &fields) != nil || fields == nil ||
		fields["loadBalancingConfig"] != nil || fields["loadBalancingPolicy"] != nil {
		return serviceConfig
	}
	fields["loadBalancingConfig"] = json.RawMessage(`[{"round_robin": {}}]`)
	text, _ := json.Marshal(fields) // All parts are valid JSON.
	return string(text)
}

func (resolverBuilder) Scheme() string { return "cairn" }

func (b resolverBuilder) Build(
	target resolver.Target, conn resolver.ClientConn, _ resolver.BuildOptions,
) (resolver.Resolver, error) {
	r := &serviceResolver{client: b.client, conn: conn, config: conn.ParseServiceConfig(withRoundRobin(b.serviceConfig))}
	if r.config.Err != nil {
		return nil, fmt.Errorf("cairn: the service config is not valid: %w", r.config.Err)
	}
	if err := r.parse(target.URL); err != nil {
		return nil, err
	}
	ctx, stop := context.WithCancel(context.Background())
	r.stop = stop
	go r.run(ctx)
	return r, nil
}

type serviceResolver struct {
	client *Client
	conn   resolver.ClientConn
	config *serviceconfig.ParseResult
	query  Query
	port   string
	stop   context.CancelFunc
}

// ResolveNow does nothing, because the watch delivers every change.
func (r *serviceResolver) ResolveNow(resolver.ResolveNowOptions) {}

func (r *serviceResolver) Close() { r.stop() }

func (r *serviceResolver) parse(target url.URL) error {
	r.query.Service = strings.TrimPrefix(target.Path, "/")
	parameters, err := url.ParseQuery(target.RawQuery)
	if err != nil || target.Host != "" || r.query.Service == "" {
		return fmt.Errorf("cairn: target %q is not valid: write cairn:///SERVICE", target.String())
	}
	fields := map[string]*string{
		"namespace": &r.query.Namespace, "port": &r.port, "version": &r.query.Version, "zone": &r.query.Zone,
	}
	for name, values := range parameters {
		if name == "tag" {
			r.query.Tags = values
		} else if field := fields[name]; field != nil && len(values) == 1 {
			*field = values[0]
		} else {
			return fmt.Errorf("cairn: parameter %q is unknown or repeated: use namespace, port, tag, version or zone", name)
		}
	}
	return nil
}

// run tries again if the watch is refused at its start, because gRPC never builds a second resolver for a busy connection.
func (r *serviceResolver) run(ctx context.Context) {
	for {
		watch, err := r.client.WatchService(ctx, r.query)
		if err == nil {
			for service := range watch.Updates(ctx) {
				r.update(service)
			}
			watch.Close()
			err = watch.Err()
		}
		if ctx.Err() != nil {
			return
		}
		r.conn.ReportError(err)
		if err == ErrClosed {
			return
		}
		backOff(ctx, longestPause)
	}
}

func (r *serviceResolver) update(service *Service) {
	state := resolver.State{ServiceConfig: r.config}
	hasPort := func(instance *Instance) bool { return HostPort(instance, r.port) != "" }
	if ranks := ranked(service.Instances, hasPort); len(ranks) > 0 {
		for _, instance := range ranks[0] {
			state.Addresses = append(state.Addresses, resolver.Address{Addr: HostPort(instance, r.port)})
		}
	}
	// gRPC refuses an empty list, but still drops the old addresses.
	if err := r.conn.UpdateState(state); err != nil && len(state.Addresses) == 0 {
		r.conn.ReportError(fmt.Errorf("%w: %s", ErrNoInstance, r.query.Service))
	}
}
