// The Go client of test_languages.py. xds_clients.py describes its input and output.
package main

import (
	"bufio"
	"context"
	"fmt"
	"log"
	"os"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/status"
	_ "google.golang.org/grpc/xds"
)

// textCodec sends strings as they are.
type textCodec struct{}

func (textCodec) Name() string                  { return "text" }
func (textCodec) Marshal(v any) ([]byte, error) { return []byte(v.(string)), nil }
func (textCodec) Unmarshal(data []byte, v any) error {
	*v.(*string) = string(data)
	return nil
}

func call(channel *grpc.ClientConn, id, method, key string, seconds int) {
	ctx, cancel := context.WithTimeout(context.Background(), time.Duration(seconds)*time.Second)
	defer cancel()
	ctx = metadata.AppendToOutgoingContext(ctx, "cairn-key", key)
	var answer string
	if err := channel.Invoke(ctx, "/"+method, "", &answer, grpc.ForceCodec(textCodec{})); err != nil {
		fmt.Printf("%s %d %q\n", id, status.Code(err), err)
		return
	}
	fmt.Printf("%s 0 %s\n", id, answer)
}

func main() {
	channels := map[string]*grpc.ClientConn{}
	for input := bufio.NewScanner(os.Stdin); input.Scan(); {
		var id, target, method, key string
		var seconds int
		if _, err := fmt.Sscan(input.Text(), &id, &target, &method, &key, &seconds); err != nil {
			log.Fatal(err)
		}
		if channels[target] == nil {
			channel, err := grpc.NewClient(target, grpc.WithTransportCredentials(insecure.NewCredentials()))
			if err != nil {
				log.Fatal(err)
			}
			channels[target] = channel
		}
		go call(channels[target], id, method, key, seconds)
	}
}
