// Package cairn registers and finds services, and follows configurations, in a cairn cluster.
//
// A context limits the call that it is passed to. A call tries one member after another until it gets an
// answer or its context ends. A Registration or Watch lives until it or its Client is closed.
// A member's refusal is a gRPC status error. All methods are safe for concurrent use.
package cairn

import (
	"context"
	"fmt"
	"hash/maphash"
	"log"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/status"
)

const (
	firstPause   = 50 * time.Millisecond
	longestPause = 2 * time.Second
	maxLogins    = 3 // in a row, for one call
	maxNoteBytes = 1024
)

// Client is a connection to a cluster.
type Client struct {
	options             Options
	login               login
	members             []*member              // in a random order
	service             atomic.Pointer[string] // the first service that the client has registered
	hasNamedCertificate atomic.Bool
	hasFailed           atomic.Bool
	health              programHealth
	hasHadAnswer        atomic.Bool
	current             atomic.Int32                  // index of the member that gets the next call
	isAway              atomic.Bool                   // returnToFirst runs
	returned            atomic.Pointer[chan struct{}] // is closed and replaced when the client returns to its first member
	registrations       sync.Map                      // the keys are the open *Registration values
	copies              sync.Map                      // the keys are the *listCopy values of open watches
	verdicts            sync.Map                      // maps a *Watch to the channel of expectVerdict
	life                context.Context               // ends with Close
	end                 context.CancelFunc
}

// New checks the options and returns a client. It does not wait for a member.
func New(options Options) (*Client, error) {
	if err := options.check(); err != nil {
		return nil, err
	}
	if len(options.Endpoints) == 0 {
		options.Endpoints = []string{"127.0.0.1:2379"}
	}
	if options.Timeout == 0 {
		options.Timeout = 5 * time.Second
	}
	if options.ReturnWithin == 0 {
		options.ReturnWithin = 5 * time.Minute
	}
	if options.OnError == nil {
		options.OnError = func(err error) { log.Print("cairn: ", err) }
	}
	c := &Client{options: options}
	c.login.options, c.login.fetching = &c.options, make(chan struct{}, 1)
	c.life, c.end = context.WithCancel(context.Background())
	for _, endpoint := range options.Endpoints {
		m, err := newMember(&c.options, endpoint)
		if err != nil {
			c.end()
			return nil, err
		}
		// Many clients with the same list must not all use one member, nor all fail over to the same one.
		c.members = append(c.members, m)
		last, other := len(c.members)-1, random()%uint64(len(c.members))
		c.members[last], c.members[other] = c.members[other], c.members[last]
	}
	returned := make(chan struct{})
	c.returned.Store(&returned)
	return c, nil
}

// random uses the seed of a new Hash. Before Go 1.20, math/rand gives every process the same numbers.
func random() uint64 { return new(maphash.Hash).Sum64() }

// String keeps the login out of logs.
func (c *Client) String() string { return "cairn.Client" + fmt.Sprint(c.options.Endpoints) }

// MarkFailed says that the program ends because of an error. A rollout then counts it as lost, also after Close.
func (c *Client) MarkFailed() { c.hasFailed.Store(true) }

// Close deregisters the instances that are still registered, ends all watches and closes the connections.
// It waits up to Options.Timeout for each member. An instance that it cannot deregister expires.
func (c *Client) Close() (err error) {
	ctx, cancel := context.WithTimeout(context.Background(), c.options.Timeout*time.Duration(len(c.members)))
	defer cancel()
	c.registrations.Range(func(registration, _ any) bool {
		if failure := registration.(*Registration).Close(ctx); failure != nil {
			err = failure
		}
		return true
	})
	if isPanicking() {
		c.MarkFailed()
	}
	var farewells sync.WaitGroup
	c.verdicts.Range(func(watch, _ any) bool {
		c.awaitVerdict(ctx, watch)
		farewells.Add(1)
		go func() {
			defer farewells.Done()
			watch.(*Watch[*Config]).sayFarewell()
		}()
		return true
	})
	farewells.Wait()
	c.end()
	c.copies.Range(func(list, _ any) bool {
		list.(*listCopy).flush()
		return true
	})
	for _, m := range c.members {
		m.close()
	}
	return err
}

// request is one attempt at one member. Its context carries the token.
type request func(context.Context, *member) error

// within gives each attempt of a unary request a time limit.
func within(limit time.Duration, send request) request {
	return func(ctx context.Context, m *member) error {
		ctx, cancel := context.WithTimeout(ctx, limit)
		defer cancel()
		err := send(ctx, m)
		if err == nil {
			m.failing.Store(false)
		}
		return err
	}
}

// call sends a request to one member after another until a member answers. The request must be safe to repeat.
func (c *Client) call(ctx context.Context, send request) error {
	var lastFault error
	pause := firstPause
	for failures := 1; ; failures++ {
		index := c.current.Load()
		m, began := c.members[index], time.Now()
		err := c.callMember(ctx, m, send)
		switch {
		case err == nil:
			c.hasHadAnswer.Store(true)
			return nil
		case c.life.Err() != nil:
			return ErrClosed
		case ctx.Err() != nil && lastFault != nil:
			return fmt.Errorf("cairn: %w: %v", ctx.Err(), lastFault)
		case ctx.Err() != nil:
			return ctx.Err()
		case !isMemberFault(err):
			return err
		}
		reason := c.explain(m, err)
		if proxy := proxyFor(m.address); proxy != "" {
			reason += ", through the proxy " + proxy + ": to connect directly, add the host to no_proxy"
		}
		lastFault = fmt.Errorf("%s does not answer: %s", m.address, reason)
		// The missing certificate is news also for a member that was down before.
		isNews := strings.HasPrefix(reason, needsCertificate) && !c.hasNamedCertificate.Swap(true)
		if !m.failing.Swap(true) || isNews {
			c.options.OnError(lastFault)
		}
		// gRPC would go on dialling. After an outage, each client would then make a handshake with every member.
		if len(c.members) > 1 && strings.Contains(reason, "connection refused") {
			m.leave()
		}
		c.moveOn(index)
		if time.Since(began) > longestPause {
			pause = firstPause // A stream that ran for a while does not inherit the pause of an earlier outage.
		}
		if failures%len(c.members) == 0 {
			pause = backOff(ctx, pause)
		}
	}
}

// explain returns the reason of a member's fault.
func (c *Client) explain(m *member, err error) string {
	text := status.Convert(err).Message()
	if m.usesTLS && c.options.CertFile == "" && !c.hasHadAnswer.Load() && hungUp.MatchString(text) {
		return needsCertificate + " (" + text + ")"
	}
	return text
}

// callMember sends a request with the token, and again with a new token if the member refuses the old one.
func (c *Client) callMember(ctx context.Context, m *member, send request) error {
	if err := m.acquire(c.life); err != nil {
		return err
	}
	defer m.release()
	for refusals := 0; ; {
		token, err := c.login.token(ctx, m.conn)
		if err != nil {
			return err
		}
		withToken := ctx
		if token != "" {
			withToken = metadata.AppendToOutgoingContext(ctx, "token", token)
		}
		if err = send(withToken, m); !c.login.forgetIfRefused(token, err) {
			return err
		}
		if status.Code(err) == codes.Unavailable {
			// The member accepted the token, and ended the running stream when the token expired.
			refusals = 0
			backOff(ctx, firstPause)
		} else if refusals++; refusals == maxLogins {
			return err
		}
	}
}

func between(least, most time.Duration) time.Duration {
	return least + time.Duration(random()%uint64(most-least+1))
}

func sleep(ctx context.Context, pause time.Duration) {
	timer := time.NewTimer(pause)
	defer timer.Stop()
	select {
	case <-timer.C:
	case <-ctx.Done():
	}
}

// backOff waits for about the pause or the end of ctx, and returns the next pause.
// The time is random, so that the clients of a lost member do not retry together.
func backOff(ctx context.Context, pause time.Duration) time.Duration {
	sleep(ctx, between(pause*3/4, pause*5/4))
	if pause > longestPause/2 {
		return longestPause
	}
	return 2 * pause
}

// plainText makes text acceptable as a name, note or reason: one line of UTF-8 with up to maxBytes bytes.
func plainText(text string, maxBytes int) string {
	text = strings.Map(func(r rune) rune {
		if r < ' ' || r == 0x7f {
			return ' '
		}
		return r
	}, text)
	if len(text) > maxBytes {
		text = strings.ToValidUTF8(text[:maxBytes], "")
	}
	return text
}
