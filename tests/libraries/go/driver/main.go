// The driver lets test_go.py call the Go library: driver OPTIONS_AS_JSON
//
// It reads one command per line and writes one answer per line, both as JSON. It also links etcd's Go client,
// so a clash of protobuf names would stop it at its start.
package main

import (
	"context"
	"encoding/json"
	"errors"
	"log"
	"net"
	"os"
	"strconv"
	"sync"
	"time"

	"cairn.dev/cairn"
	clientv3 "go.etcd.io/etcd/client/v3"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/types/known/emptypb"
	"google.golang.org/protobuf/types/known/wrapperspb"
)

type command struct {
	Do       string
	Seconds  float64
	Instance *cairn.Instance
	Query    cairn.Query
	Config   cairn.ConfigOptions
	Name     string
	Avoid    []string

	Failures      int
	ServiceConfig string
}

type driver struct {
	options       cairn.Options
	client        *cairn.Client
	registrations map[string]*cairn.Registration
	connections   map[string]*grpc.ClientConn
	seen          sync.Map // the last answer of each watch's channel, by name
	problems      sync.Map
}

type answer struct {
	Value any
	Error string
}

func answerOf(value any, err error) answer {
	if err != nil {
		return answer{Error: err.Error()}
	}
	return answer{Value: value}
}

// record keeps what a watch delivers, and returns its first value.
func record[T any](d *driver, name string, watch *cairn.Watch[T], err error) (any, error) {
	if err != nil {
		return nil, err
	}
	first := watch.Current()
	d.seen.Store(name, answer{Value: first})
	go func() {
		for value := range watch.Updates(context.Background()) {
			d.seen.Store(name, answer{Value: value})
		}
		d.seen.Store(name, answerOf(nil, watch.Err()))
	}()
	return first, nil
}

func (d *driver) apply(config *cairn.Config) error {
	if config.Values["reject"] == "fatal" {
		go d.client.Close()
	}
	if reason, isSet := config.Values["reject"]; isSet {
		return errors.New(reason)
	}
	return nil
}

// serve answers every gRPC call with id, and returns its port. The first attempts of each call fail.
func serve(id string, failures int) (int, error) {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		return 0, err
	}
	go grpc.NewServer(grpc.UnknownServiceHandler(func(_ any, stream grpc.ServerStream) error {
		earlier := append(metadata.ValueFromIncomingContext(stream.Context(), "grpc-previous-rpc-attempts"), "0")
		if attempts, _ := strconv.Atoi(earlier[0]); attempts < failures {
			return status.Error(codes.Unavailable, "not yet")
		}
		return stream.SendMsg(wrapperspb.String(id))
	})).Serve(listener)
	return listener.Addr().(*net.TCPAddr).Port, nil
}

// call makes 20 calls to a target, and counts who answered.
func (d *driver) call(ctx context.Context, target, serviceConfig string) (any, error) {
	key, resolver := target+serviceConfig, d.client.Resolver()
	if serviceConfig != "" {
		resolver = d.client.ResolverWithServiceConfig(serviceConfig)
	}
	if d.connections[key] == nil {
		conn, err := grpc.Dial(target, grpc.WithResolvers(resolver),
			grpc.WithTransportCredentials(insecure.NewCredentials()))
		if err != nil {
			return nil, err
		}
		d.connections[key] = conn
	}
	counts := map[string]int{}
	for i := 0; i < 20; i++ {
		var id wrapperspb.StringValue
		if err := d.connections[key].Invoke(ctx, "/test.Web/Who", &emptypb.Empty{}, &id); err != nil {
			return nil, err
		}
		counts[id.Value]++
	}
	return counts, nil
}

// pick makes 10,000 picks, and counts them by id.
func (d *driver) pick(ctx context.Context, c command) (any, error) {
	service, err := d.client.Discover(ctx, c.Query)
	if err != nil {
		return nil, err
	}
	counts := map[string]int{}
	for i := 0; i < 10000; i++ {
		instance, err := service.Pick(c.Avoid...)
		if err != nil {
			return nil, err
		}
		counts[instance.Id]++
	}
	return counts, nil
}

func (d *driver) countKeys(ctx context.Context, key string) (any, error) {
	etcd, err := clientv3.New(clientv3.Config{Endpoints: d.options.Endpoints})
	if err != nil {
		return nil, err
	}
	defer etcd.Close()
	response, err := etcd.Get(ctx, key)
	if err != nil {
		return nil, err
	}
	return response.Count, nil
}

func (d *driver) run(c command) (value any, err error) {
	ctx, cancel := context.WithTimeout(context.Background(), time.Duration(c.Seconds*float64(time.Second)))
	defer cancel()
	if d.client == nil {
		if d.client, err = cairn.New(d.options); err != nil {
			return nil, err
		}
	}
	switch c.Do {
	case "register":
		d.registrations[c.Instance.Id], err = d.client.Register(ctx, c.Instance)
		return nil, err
	case "fail":
		return nil, d.registrations[c.Name].SetState(cairn.Critical, "disk\nfull")
	case "deregister":
		return nil, d.registrations[c.Name].Close(ctx)
	case "discover":
		return d.client.Discover(ctx, c.Query)
	case "pick":
		return d.pick(ctx, c)
	case "watch":
		watch, err := d.client.WatchService(ctx, c.Query)
		return record(d, c.Query.Service, watch, err)
	case "follow":
		c.Config.Apply = d.apply
		watch, err := d.client.FollowConfig(ctx, c.Config)
		return record(d, c.Config.Namespace, watch, err)
	case "seen":
		seen, _ := d.seen.Load(c.Name)
		return seen, nil
	case "problems":
		problems := ""
		d.problems.Range(func(text, _ any) bool { problems += text.(string) + "\n"; return true })
		return problems, nil
	case "serve":
		return serve(c.Name, c.Failures)
	case "call":
		return d.call(ctx, c.Name, c.ServiceConfig)
	case "count-keys":
		return d.countKeys(ctx, c.Name)
	case "close":
		return nil, d.client.Close()
	}
	return nil, errors.New("unknown command")
}

func main() {
	d := &driver{
		options:       cairn.OptionsFromEnv(),
		registrations: map[string]*cairn.Registration{},
		connections:   map[string]*grpc.ClientConn{},
	}
	d.options.OnError = func(err error) {
		log.Print(err)
		d.problems.Store(err.Error(), nil)
	}
	if err := json.Unmarshal([]byte(os.Args[1]), &d.options); err != nil {
		log.Fatal(err)
	}
	for commands := json.NewDecoder(os.Stdin); commands.More(); {
		var c command
		if err := commands.Decode(&c); err != nil {
			log.Fatal(err)
		}
		if err := json.NewEncoder(os.Stdout).Encode(answerOf(d.run(c))); err != nil {
			log.Fatal(err)
		}
	}
}
