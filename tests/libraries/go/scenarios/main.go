// This program runs the commands of test_alike.py with the Go library. drivers.py describes them.
package main

import (
	"context"
	"encoding/json"
	"fmt"
	"log"
	"math"
	"os"
	"time"

	"cairn.dev/cairn"
)

type command struct {
	Do, Service, Key, Zone, Namespace, Kind string
	CheckPort                               uint32 `json:"check_port"`
	Avoid                                   []string
	Count, TTL                              uint32
	ReturnWithin                            float64 `json:"return_within"`
}

type driver struct {
	options      cairn.Options
	client       *cairn.Client
	registration *cairn.Registration
	service      *cairn.Watch[*cairn.Service]
	crowd        []*cairn.Watch[*cairn.Service]
	follower     *cairn.Watch[*cairn.Config]
}

func apply(config *cairn.Config) error {
	if value, isSet := config.Values["reject"]; isSet {
		return fmt.Errorf("bad value %q", value)
	}
	if value, isSet := config.Values["restart"]; isSet {
		return cairn.NeedsRestart(value)
	}
	return nil
}

func (d *driver) register(c command) (err error) {
	instance := &cairn.Instance{Service: c.Service, Id: c.Key, Address: "127.0.0.1", TtlS: 3}
	if c.CheckPort != 0 {
		check := cairn.TCPCheck("open")
		check.Port, check.IntervalMs, check.FailingAfter = c.CheckPort, 1000, 1
		instance.Checks = append(instance.Checks, check)
	}
	d.registration, err = d.client.Register(context.Background(), instance)
	return err
}

func (d *driver) startCrowd(c command) {
	options := d.options
	options.CacheDir, options.ReturnWithin = "", time.Duration(c.ReturnWithin*float64(time.Second))
	for number := uint32(0); number < c.Count; number++ {
		client := must(cairn.New(options))
		id := fmt.Sprintf("%s-%d", c.Key, number)
		must(client.Register(context.Background(), &cairn.Instance{Service: c.Service, Id: id, Address: "127.0.0.1", TtlS: c.TTL}))
		d.crowd = append(d.crowd, must(client.WatchService(context.Background(), cairn.Query{Service: c.Service})))
	}
}

func (d *driver) crowdLists() any {
	fewest, stale := math.MaxInt, 0
	for _, watch := range d.crowd {
		if count := len(watch.Current().Instances); count < fewest {
			fewest = count
		}
		if watch.Stale() {
			stale++
		}
	}
	return map[string]int{"fewest": fewest, "stale": stale}
}

func (d *driver) config() any {
	config, secrets := d.follower.Current(), []string{}
	for key := range config.Values {
		if config.IsSecret(key) {
			secrets = append(secrets, key)
		}
	}
	structured, _ := json.Marshal(config)
	printed := string(structured)
	for _, each := range []any{config, *config, d.follower, d.client, d.options} {
		printed += fmt.Sprintf("%v %+v", each, each)
	}
	printed += fmt.Sprintf("%#v", config)
	return map[string]any{"values": config.Values, "stale": d.follower.Stale(), "secrets": secrets, "printed": printed}
}

func (d *driver) get(c command) (any, error) {
	config := d.follower.Current()
	switch c.Kind {
	case "int":
		return config.Int(c.Key, 7)
	case "float":
		return config.Float(c.Key, 7)
	case "bool":
		return config.Bool(c.Key, true)
	case "seconds":
		duration, err := config.Duration(c.Key, 7*time.Second)
		return duration.Seconds(), err
	}
	var value any = 7
	err := config.JSON(c.Key, &value)
	return value, err
}

func (d *driver) run(c command) (value any, err error) {
	ctx, cancel := context.WithTimeout(context.Background(), 2*d.options.Timeout)
	defer cancel()
	ids := []string{}
	switch c.Do {
	case "register":
		err = d.register(c)
	case "registered":
		value = d.registration.Registered()
	case "drain":
		err = d.registration.Drain(ctx, "leaving")
	case "watch":
		d.service, err = d.client.WatchService(ctx, cairn.Query{Service: c.Service, WithUnhealthy: true})
	case "watch_with_new_client":
		_, err = must(cairn.New(d.options)).WatchService(ctx, cairn.Query{Service: c.Service})
	case "crowd":
		d.startCrowd(c)
	case "crowd_lists":
		value = d.crowdLists()
	case "instances":
		for _, instance := range d.service.Current().Instances {
			ids = append(ids, instance.Id)
		}
		value = map[string]any{"ids": ids, "stale": d.service.Stale()}
	case "pick":
		for len(ids) < 4000 {
			ids = append(ids, must(d.service.Current().PickFrom(c.Zone, c.Avoid...)).Id)
		}
		value = ids
	case "follow":
		d.follower, err = d.client.FollowConfig(ctx, cairn.ConfigOptions{Namespace: c.Namespace, ID: "go", Apply: apply})
	case "set_health":
		if c.Key != "" {
			d.client.SetUnhealthy(c.Key)
		} else {
			d.client.SetHealthy()
		}
	case "mark_failed":
		d.client.MarkFailed()
	case "config":
		value = d.config()
	case "get":
		return d.get(c)
	default:
		err = fmt.Errorf("unknown command %s", c.Do)
	}
	return value, err
}

func must[T any](value T, err error) T {
	if err != nil {
		log.Fatal(err)
	}
	return value
}

func main() {
	var given struct {
		Seconds     float64
		Name, Cache string
	}
	must(0, json.Unmarshal([]byte(os.Args[1]), &given))
	d := &driver{options: cairn.OptionsFromEnv()}
	// Go's timeout limits one attempt, and that of the other libraries a whole call.
	d.options.Timeout = time.Duration(given.Seconds * float64(time.Second) / 2)
	d.options.ClientName, d.options.CacheDir = given.Name, given.Cache
	d.client = must(cairn.New(d.options))
	defer d.client.Close()
	for commands := json.NewDecoder(os.Stdin); commands.More(); {
		var c command
		must(0, commands.Decode(&c))
		value, err := d.run(c)
		answer := map[string]any{"value": value}
		if err != nil {
			answer = map[string]any{"error": err.Error()}
		}
		must(0, json.NewEncoder(os.Stdout).Encode(answer))
	}
}
