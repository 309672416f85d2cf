// One node of hashicorp/memberlist with its LAN defaults and encryption, for benchmarks/gossip.
// It answers the few routes of cairn's agent that the benchmark calls. Its instance is its node metadata.
package main

import (
	"encoding/base64"
	"encoding/json"
	"flag"
	"io"
	"log"
	"net/http"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/memberlist"
)

// countingTransport counts the payload of datagrams. It leaves out the state that memberlist sends by TCP.
type countingTransport struct {
	*memberlist.NetTransport
	sent atomic.Int64
}

func (t *countingTransport) WriteToAddress(b []byte, to memberlist.Address) (time.Time, error) {
	t.sent.Add(int64(len(b)))
	return t.NetTransport.WriteToAddress(b, to)
}

type instance struct {
	Name    string `json:"name"`
	Address string `json:"address"`
}

// node holds its own metadata, and the addresses that it has heard of by service.
type node struct {
	meta      atomic.Value
	addresses sync.Map
}

func (n *node) NodeMeta(int) []byte             { return n.meta.Load().([]byte) }
func (n *node) NotifyMsg([]byte)                {}
func (n *node) GetBroadcasts(int, int) [][]byte { return nil }
func (n *node) LocalState(bool) []byte          { return nil }
func (n *node) MergeRemoteState([]byte, bool)   {}
func (n *node) NotifyLeave(*memberlist.Node)    {}
func (n *node) NotifyJoin(p *memberlist.Node)   { n.NotifyUpdate(p) }

func (n *node) NotifyUpdate(peer *memberlist.Node) {
	var heard instance
	if json.Unmarshal(peer.Meta, &heard) == nil {
		n.addresses.Store(heard.Name, heard.Address)
	}
}

func must[T any](value T, err error) T {
	if err != nil {
		log.Fatal(err)
	}
	return value
}

func answer(w http.ResponseWriter, value map[string]any) {
	if err := json.NewEncoder(w).Encode(value); err != nil {
		log.Print(err)
	}
}

func main() {
	name := flag.String("name", "", "the node's name")
	listen := flag.String("listen", "", "the address for HTTP")
	port := flag.Int("port", 0, "the port for gossip on 127.0.0.1")
	join := flag.String("join", "", "the address of another node")
	key := flag.String("key", "", "a throwaway key: 32 bytes in base64")
	flag.Parse()

	own := &node{}
	own.meta.Store([]byte{})
	transport := &countingTransport{NetTransport: must(memberlist.NewNetTransport(
		&memberlist.NetTransportConfig{BindAddrs: []string{"127.0.0.1"}, BindPort: *port, Logger: log.Default()}))}
	config := memberlist.DefaultLANConfig()
	config.Name, config.AdvertiseAddr, config.AdvertisePort = *name, "127.0.0.1", *port
	config.Transport, config.Delegate, config.Events = transport, own, own
	config.SecretKey = must(base64.StdEncoding.DecodeString(strings.TrimSpace(*key)))
	list := must(memberlist.Create(config))
	if *join != "" {
		must(list.Join([]string{*join}))
	}

	http.HandleFunc("POST /register", func(w http.ResponseWriter, r *http.Request) {
		own.meta.Store(must(io.ReadAll(r.Body)))
		// UpdateNode returns only after the last retransmission.
		go list.UpdateNode(0)
		answer(w, nil)
	})
	http.HandleFunc("GET /discover/{name}", func(w http.ResponseWriter, r *http.Request) {
		address, _ := own.addresses.Load(r.PathValue("name"))
		answer(w, map[string]any{"address": address})
	})
	http.HandleFunc("GET /health", func(w http.ResponseWriter, _ *http.Request) {
		answer(w, map[string]any{"gossip": map[string]any{"agents": list.NumMembers(), "sent_bytes": transport.sent.Load()}})
	})
	log.Fatal(http.ListenAndServe(*listen, nil))
}
