// This program registers an instance, follows its service, and runs on a configuration.
//
//	go run . MEMBER[,MEMBER…] SERVICE ID ADDRESS:PORT [TENANT/ENVIRONMENT/APPLICATION]
//
// Ctrl-C or SIGTERM deregisters the instance and ends the program. The CAIRN_* variables set TLS and the login.
package main

import (
	"context"
	"fmt"
	"log"
	"net"
	"os"
	"os/signal"
	"sort"
	"strconv"
	"strings"
	"syscall"

	"cairn.dev/cairn"
)

var levels = map[string]bool{"debug": true, "info": true, "warn": true, "error": true}

func apply(config *cairn.Config) error {
	if level, isSet := config.Values["level"]; isSet && !levels[level] {
		err := fmt.Errorf("level %.100s is none of debug, info, warn, error", level)
		fmt.Printf("rejected release %d: %v\n", config.Release, err)
		return err
	}
	var items []string
	for key, value := range config.Values {
		if config.IsSecret(key) {
			value = "(secret)"
		}
		items = append(items, key+"="+value)
	}
	sort.Strings(items)
	fmt.Printf("applied release %d: %s\n", config.Release, strings.Join(items, " "))
	return nil
}

func printChanges(updates <-chan *cairn.Service) {
	before := map[string]string{}
	for service := range updates {
		now := map[string]string{}
		for _, instance := range service.Instances {
			if now[instance.Id] = cairn.HostPort(instance, ""); now[instance.Id] != before[instance.Id] {
				fmt.Printf("there: %s at %s\n", instance.Id, now[instance.Id])
			}
			delete(before, instance.Id)
		}
		for id := range before {
			fmt.Println("gone:", id)
		}
		before = now
	}
}

func must[T any](value T, err error) T {
	if err != nil {
		log.Fatal(err)
	}
	return value
}

func main() {
	log.SetFlags(0)
	if len(os.Args) != 5 && len(os.Args) != 6 {
		log.Fatal("usage: service MEMBER[,MEMBER…] SERVICE ID ADDRESS:PORT [TENANT/ENVIRONMENT/APPLICATION]")
	}
	query, id := cairn.Query{Service: os.Args[2]}, os.Args[3]
	host, portText, err := net.SplitHostPort(os.Args[4])
	port := must(strconv.ParseUint(must(portText, err), 10, 16))
	ctx, stop := signal.NotifyContext(context.Background(), syscall.SIGINT, syscall.SIGTERM)
	defer stop()

	options := cairn.OptionsFromEnv()
	options.Endpoints = strings.Split(os.Args[1], ",")
	options.OnError = func(err error) { fmt.Println(err) }
	client := must(cairn.New(options))

	must(client.Register(ctx, &cairn.Instance{
		Service: query.Service, Id: id, Address: host, TtlS: 6,
		Ports: []*cairn.Port{{Number: uint32(port), Protocol: "http"}},
	}))
	fmt.Println("registered", id)
	for _, instance := range must(client.Discover(ctx, query)).Instances {
		fmt.Printf("discovered %s at %s\n", instance.Id, cairn.HostPort(instance, ""))
	}
	if len(os.Args) == 6 {
		must(client.FollowConfig(ctx, cairn.ConfigOptions{Namespace: os.Args[5], ID: id, Apply: apply}))
	}
	watch := must(client.WatchService(ctx, query))
	printChanges(watch.Updates(ctx))

	if err := watch.Err(); err != nil {
		log.Fatal(err)
	}
	if err := client.Close(); err != nil {
		log.Fatal(err)
	}
	fmt.Println("deregistered", id)
}
