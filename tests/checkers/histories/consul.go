package histories

import (
	"context"
	"errors"
	"path"
	"time"

	consul "github.com/hashicorp/consul/api"
)

func consulClients[API any](s *servers) (apis []API) {
	for _, address := range s.Consul {
		settings := consul.Config{Address: address, Scheme: "http", Token: s.Token}
		if s.Authority != "" {
			settings.Scheme, settings.TLSConfig.CAFile = "https", s.Authority
		}
		apis = append(apis, any(consulAPI{must(consul.NewClient(&settings)), s.ThroughAgents}).(API))
	}
	return apis
}

var (
	consulKeys = consulClients[registerAPI]
	consulAPIs = consulClients[sessionAPI]
)

func consistent() *consul.QueryOptions {
	return (&consul.QueryOptions{RequireConsistent: true}).WithContext(limited())
}

func writing() *consul.WriteOptions { return (&consul.WriteOptions{}).WithContext(limited()) }

type consulAPI struct {
	client        *consul.Client
	throughAgents bool
}

func (a consulAPI) read(key string) (reading, error) {
	pair, _, err := a.client.KV().Get(key, consistent())
	if pair == nil {
		return reading{}, err
	}
	return reading{string(pair.Value), int64(pair.ModifyIndex)}, nil
}

func (a consulAPI) swap(key string, from reading) (string, bool, error) {
	to := unique()
	pair := consul.KVPair{Key: key, Value: []byte(to), ModifyIndex: uint64(from.version)}
	done, _, err := a.client.KV().CAS(&pair, writing())
	return to, done, err
}

// This is Consul's shortest TTL.
func (a consulAPI) promise() time.Duration { return 10 * time.Second }

func (a consulAPI) text(key string) (string, error) {
	seen, err := a.read(key)
	return seen.value, err
}

func (a consulAPI) marks() ([]string, error) {
	names, _, err := a.client.KV().Keys("sessions/", "", consistent())
	for i := range names {
		names[i] = path.Base(names[i])
	}
	return names, err
}

func (a consulAPI) open() (session, error) {
	entry := consul.SessionEntry{TTL: a.promise().String(), Behavior: "delete", LockDelay: time.Millisecond}
	create := a.client.Session().CreateNoChecks
	if a.throughAgents {
		entry.TTL, create = "", a.client.Session().Create
	}
	id, _, err := create(&entry, writing())
	return &consulSession{consulAPI: a, id: id}, err
}

type consulSession struct {
	consulAPI
	id, locked string
}

var errHeld = errors.New("another session holds the key")

func (s *consulSession) acquire(key string) error {
	done, _, err := s.client.KV().Acquire(&consul.KVPair{Key: key, Session: s.id}, writing())
	if err == nil && !done {
		return errHeld
	}
	return err
}

func (s *consulSession) mark(name string) error { return s.acquire("sessions/" + name) }

func (s *consulSession) renew() bool {
	if s.throughAgents {
		return true // The agent's heartbeat must keep the session.
	}
	entry, _, err := s.client.Session().Renew(s.id, writing())
	return err == nil && entry != nil
}

func (s *consulSession) abandon() {}

func (s *consulSession) end() error {
	_, err := s.client.Session().Destroy(s.id, writing())
	return err
}

// The client's own Lock first reads the key, and so would seldom ask for a lock that is held.
func (s *consulSession) lock(ctx context.Context, name string) error {
	s.locked = name
	for {
		if err := s.acquire(name); !errors.Is(err, errHeld) || !pause(ctx, 80*time.Millisecond) {
			return err
		}
	}
}

func (s *consulSession) guardedPut(key, text string) (bool, error) {
	done, _, _, err := s.client.Txn().Txn(consul.TxnOps{
		{KV: &consul.KVTxnOp{Verb: consul.KVCheckSession, Key: s.locked, Session: s.id}},
		{KV: &consul.KVTxnOp{Verb: consul.KVSet, Key: key, Value: []byte(text)}},
	}, consistent())
	return done, err
}

func (s *consulSession) unlock() {
	_, _, _ = s.client.KV().Release(&consul.KVPair{Key: s.locked, Session: s.id}, writing())
}
