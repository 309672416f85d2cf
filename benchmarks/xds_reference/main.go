// An xDS server on go-control-plane, which benchmarks/xds measures beside cairn.
//
// It accepts cairn's Register call, so one load program drives both servers. It keeps the instances in memory only.
//
// usage: xds-reference ADDRESS:PORT
package main

import (
	"context"
	"log"
	"maps"
	"net"
	"os"
	"slices"
	"sync"

	cairn "cairn.dev/api/v1"
	cluster "github.com/envoyproxy/go-control-plane/envoy/config/cluster/v3"
	core "github.com/envoyproxy/go-control-plane/envoy/config/core/v3"
	endpoint "github.com/envoyproxy/go-control-plane/envoy/config/endpoint/v3"
	listener "github.com/envoyproxy/go-control-plane/envoy/config/listener/v3"
	route "github.com/envoyproxy/go-control-plane/envoy/config/route/v3"
	manager "github.com/envoyproxy/go-control-plane/envoy/extensions/filters/network/http_connection_manager/v3"
	discovery "github.com/envoyproxy/go-control-plane/envoy/service/discovery/v3"
	"github.com/envoyproxy/go-control-plane/pkg/cache/v3"
	"github.com/envoyproxy/go-control-plane/pkg/resource/v3"
	"github.com/envoyproxy/go-control-plane/pkg/server/sotw/v3"
	"github.com/envoyproxy/go-control-plane/pkg/server/v3"
	"google.golang.org/grpc"
	"google.golang.org/protobuf/types/known/anypb"
	"google.golang.org/protobuf/types/known/wrapperspb"
)

// The load program uses these names.
const (
	serviceName = "web"
	clusterName = "default/web"
)

func webListener() *listener.Listener {
	router := &anypb.Any{TypeUrl: "type.googleapis.com/envoy.extensions.filters.http.router.v3.Router"}
	toCluster := &route.Route{
		Match:  &route.RouteMatch{PathSpecifier: &route.RouteMatch_Prefix{}},
		Action: &route.Route_Route{Route: &route.RouteAction{ClusterSpecifier: &route.RouteAction_Cluster{Cluster: clusterName}}},
	}
	host := &route.VirtualHost{Name: serviceName, Domains: []string{"*"}, Routes: []*route.Route{toCluster}}
	packed, err := anypb.New(&manager.HttpConnectionManager{
		RouteSpecifier: &manager.HttpConnectionManager_RouteConfig{
			RouteConfig: &route.RouteConfiguration{Name: serviceName, VirtualHosts: []*route.VirtualHost{host}},
		},
		HttpFilters: []*manager.HttpFilter{{Name: "router", ConfigType: &manager.HttpFilter_TypedConfig{TypedConfig: router}}},
	})
	if err != nil {
		log.Fatal(err)
	}
	return &listener.Listener{Name: serviceName, ApiListener: &listener.ApiListener{ApiListener: packed}}
}

func webCluster() *cluster.Cluster {
	overADS := &core.ConfigSource{ConfigSourceSpecifier: &core.ConfigSource_Ads{Ads: &core.AggregatedConfigSource{}}}
	return &cluster.Cluster{
		Name:                 clusterName,
		ClusterDiscoveryType: &cluster.Cluster_Type{Type: cluster.Cluster_EDS},
		EdsClusterConfig:     &cluster.Cluster_EdsClusterConfig{EdsConfig: overADS},
	}
}

func endpointOf(instance *cairn.Instance) *endpoint.LbEndpoint {
	socket := &core.SocketAddress{
		Address:       instance.Address,
		PortSpecifier: &core.SocketAddress_PortValue{PortValue: instance.Ports[0].Number},
	}
	address := &core.Address{Address: &core.Address_SocketAddress{SocketAddress: socket}}
	return &endpoint.LbEndpoint{HostIdentifier: &endpoint.LbEndpoint_Endpoint{Endpoint: &endpoint.Endpoint{Address: address}}}
}

type registry struct {
	cairn.UnimplementedRegistryServer
	assignments *cache.LinearCache
	mutex       sync.Mutex
	endpoints   map[string]*endpoint.LbEndpoint // by instance id
}

func (r *registry) Register(_ context.Context, request *cairn.RegisterRequest) (*cairn.RegisterResponse, error) {
	r.mutex.Lock()
	defer r.mutex.Unlock()
	for _, instance := range request.Instances {
		r.endpoints[instance.Id] = endpointOf(instance)
	}
	assignment := &endpoint.ClusterLoadAssignment{
		ClusterName: clusterName,
		Endpoints: []*endpoint.LocalityLbEndpoints{{
			Locality:            &core.Locality{Zone: "north"},
			LoadBalancingWeight: wrapperspb.UInt32(1),
			LbEndpoints:         slices.Collect(maps.Values(r.endpoints)),
		}},
	}
	return &cairn.RegisterResponse{}, r.assignments.UpdateResource(clusterName, assignment)
}

func main() {
	if len(os.Args) != 2 {
		log.Fatal("usage: xds-reference ADDRESS:PORT")
	}
	// A linear cache encodes a resource once and wakes only the streams that subscribe to it.
	listeners := cache.NewLinearCache(resource.ListenerType)
	clusters := cache.NewLinearCache(resource.ClusterType)
	assignments := cache.NewLinearCache(resource.EndpointType)
	if err := listeners.UpdateResource(serviceName, webListener()); err != nil {
		log.Fatal(err)
	}
	if err := clusters.UpdateResource(clusterName, webCluster()); err != nil {
		log.Fatal(err)
	}
	caches := &cache.MuxCache{
		Classify: func(request *cache.Request) string { return request.TypeUrl },
		Caches: map[string]cache.Cache{
			resource.ListenerType: listeners,
			resource.ClusterType:  clusters,
			resource.EndpointType: assignments,
		},
	}

	// Ordered ADS waits on one channel for each stream, and so avoids reflect.Select.
	xds := server.NewServer(context.Background(), caches, nil, sotw.WithOrderedADS())
	rpc := grpc.NewServer()
	discovery.RegisterAggregatedDiscoveryServiceServer(rpc, xds)
	cairn.RegisterRegistryServer(rpc, &registry{assignments: assignments, endpoints: map[string]*endpoint.LbEndpoint{}})
	socket, err := net.Listen("tcp", os.Args[1])
	if err != nil {
		log.Fatal(err)
	}
	log.Fatal(rpc.Serve(socket))
}
