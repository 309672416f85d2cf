// This program follows a service with the Go library. benchmarks/width_rows/libraries.py describes its arguments
// and lines.
package main

import (
	"bufio"
	"context"
	"fmt"
	"log"
	"os"
	"strings"
	"time"

	"cairn.dev/cairn"
)

const picks = 200_000

func must[T any](value T, err error) T {
	if err != nil {
		log.Fatal(err)
	}
	return value
}

func nanosecondsOfPick(watch *cairn.Watch[*cairn.Service], kind string) float64 {
	zone, avoid := "z1", []string(nil)
	if kind == "plain" {
		zone = ""
	} else if kind == "avoid" {
		avoid = []string{watch.Current().Instances[1].Id, watch.Current().Instances[4].Id}
	}
	must(watch.Current().PickFrom(zone, avoid...))
	began := time.Now()
	for pick := 0; pick < picks; pick++ {
		must(watch.Current().PickFrom(zone, avoid...))
	}
	return float64(time.Since(began)) / picks
}

func main() {
	client := must(cairn.New(cairn.Options{Endpoints: os.Args[1:2], CacheDir: os.Args[3]}))
	defer client.Close()
	watch := must(client.WatchService(context.Background(), cairn.Query{Service: os.Args[2]}))
	go func() {
		for service := range watch.Updates(context.Background()) {
			fmt.Println(service.Instances[0].Metadata["v"])
		}
	}()
	for lines := bufio.NewScanner(os.Stdin); lines.Scan(); {
		fmt.Println(nanosecondsOfPick(watch, strings.Fields(lines.Text())[0]))
	}
}
