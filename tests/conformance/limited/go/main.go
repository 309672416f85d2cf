// Holds a lock and a watch with etcd's or Consul's Go client: holder etcd|consul HOST:PORT PASSWORD_OR_TOKEN
//
// The user is "app". The program prints "ready", and then reads a value. It prints "ok" once its watch of the key
// "app/watched" has shown that value, if it still has its lock. Its session lasts ten seconds without a renewal.
package main

import (
	"context"
	"fmt"
	"log"
	"os"

	consul "github.com/hashicorp/consul/api"
	clientv3 "go.etcd.io/etcd/client/v3"
	"go.etcd.io/etcd/client/v3/concurrency"
	"go.uber.org/zap"
)

const lockKey, watchedKey = "app/lock", "app/watched"

func must(err error) {
	if err != nil {
		log.Fatal(err)
	}
}

// Each hold function returns a channel that closes when the lock is lost.
func holdWithEtcd(endpoint, password string, values chan<- string) <-chan struct{} {
	client, err := clientv3.New(clientv3.Config{
		Endpoints: []string{endpoint}, Username: "app", Password: password, Logger: zap.NewNop()})
	must(err)
	session, err := concurrency.NewSession(client, concurrency.WithTTL(10))
	must(err)
	must(concurrency.NewMutex(session, lockKey).Lock(context.Background()))
	responses := client.Watch(context.Background(), watchedKey, clientv3.WithCreatedNotify())
	<-responses
	go func() {
		version := int64(0)
		for response := range responses {
			must(response.Err())
			for _, event := range response.Events {
				if version++; event.Kv.Version != version {
					log.Fatal("the watch has missed an event")
				}
				values <- string(event.Kv.Value)
			}
		}
		log.Fatal("the watch has ended")
	}()
	return session.Done()
}

func holdWithConsul(endpoint, token string, values chan<- string) <-chan struct{} {
	client, err := consul.NewClient(&consul.Config{Address: endpoint, Token: token})
	must(err)
	lock, err := client.LockOpts(&consul.LockOptions{Key: lockKey, SessionTTL: "10s"})
	must(err)
	lost, err := lock.Lock(nil)
	must(err)
	go func() {
		for index := uint64(0); ; {
			pair, meta, err := client.KV().Get(watchedKey, &consul.QueryOptions{WaitIndex: index})
			must(err)
			if index = meta.LastIndex; pair != nil {
				values <- string(pair.Value)
			}
		}
	}()
	return lost
}

func main() {
	hold := holdWithEtcd
	if os.Args[1] == "consul" {
		hold = holdWithConsul
	}
	values := make(chan string, 10000)
	lost := hold(os.Args[2], os.Args[3], values)
	fmt.Println("ready")
	var wanted string
	_, err := fmt.Scan(&wanted)
	must(err)
	for <-values != wanted {
	}
	select {
	case <-lost:
		log.Fatal("the lock is lost")
	default:
		fmt.Println("ok")
	}
}
