// Logs in with Go's clientv3 over TLS: logins HOST:PORT,… METRICS_URL CA_FILE CERT_FILE KEY_FILE
//
// The certificate names the user ann. The first two members demand a certificate, and the third asks for none.
// With a single member, the program checks only that a token survives a restart.
// The users ann and bob may use the keys below their names, and their passwords are their names.
// The program writes "kill N" or "restart N" to its parent and reads "done". Exit code 0 means that all checks held.
package main

import (
	"bufio"
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"strings"
	"time"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"
	"go.uber.org/zap"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/status"
)

const patience = 150 * time.Second

var answers = bufio.NewScanner(os.Stdin)

func expect(what string, got, want error) {
	if !errors.Is(got, want) {
		fmt.Printf("FAILED: %s: got %v, want %v\n", what, got, want)
		os.Exit(1)
	}
}

func must(what string, err error) { expect(what, err, nil) }

func ask(line string) {
	fmt.Println(line)
	if !answers.Scan() {
		must(line, io.EOF)
	}
}

func connect(endpoints []string, settings *tls.Config, user, password string) (*clientv3.Client, error) {
	return clientv3.New(clientv3.Config{Endpoints: endpoints, TLS: settings, Username: user, Password: password,
		DialTimeout: patience, Logger: zap.NewNop()})
}

func put(ctx context.Context, c *clientv3.Client, key string) error {
	_, err := c.Put(ctx, key, "")
	return err
}

// putDespiteFailOver repeats a put whose member or leader was lost.
func putDespiteFailOver(ctx context.Context, c *clientv3.Client, key string) error {
	for {
		err := put(ctx, c, key)
		var known rpctypes.EtcdError
		if status.Code(err) != codes.Unavailable && !(errors.As(err, &known) && known.Code() == codes.Unavailable) {
			return err
		}
	}
}

func waitUntilNoTokenIsValid(ctx context.Context, metricsURL string) {
	for {
		answer, err := http.Get(metricsURL)
		must("metrics", err)
		text, err := io.ReadAll(answer.Body)
		must("metrics", err)
		must("metrics", answer.Body.Close())
		if strings.Contains(string(text), "\ncairn_auth_tokens 0\n") {
			return
		}
		must("the end of all tokens", ctx.Err())
		time.Sleep(50 * time.Millisecond)
	}
}

func waitForEvent(watch clientv3.WatchChan, key string) {
	for response := range watch {
		must("watch", response.Err())
		for _, event := range response.Events {
			if string(event.Kv.Key) == key {
				return
			}
		}
	}
	must("the event of "+key, io.EOF)
}

// checkTokenOverRestart sends the token itself, because a client that knows the password would log in again.
func checkTokenOverRestart(ctx context.Context, endpoints []string, asAnn *tls.Config) {
	client, err := connect(endpoints, asAnn, "", "")
	must("certificate", err)
	login, err := client.Authenticate(ctx, "bob", "bob")
	must("login", err)
	asBob := metadata.AppendToOutgoingContext(ctx, rpctypes.TokenFieldNameGRPC, login.Token)
	ask("kill 0")
	ask("restart 0")
	must("a token after a restart", putDespiteFailOver(asBob, client, "bob/a"))
	expect("a token after a restart", putDespiteFailOver(asBob, client, "ann/a"), rpctypes.ErrPermissionDenied)
	fmt.Println("ok: a token after a restart")
}

func main() {
	ctx, cancel := context.WithTimeout(context.Background(), patience)
	defer cancel()
	endpoints := strings.Split(os.Args[1], ",")
	authority, err := os.ReadFile(os.Args[3])
	must("authority", err)
	pair, err := tls.LoadX509KeyPair(os.Args[4], os.Args[5])
	must("certificate", err)
	trusted := x509.NewCertPool()
	trusted.AppendCertsFromPEM(authority)
	nameless := &tls.Config{RootCAs: trusted}
	asAnn := &tls.Config{RootCAs: trusted, Certificates: []tls.Certificate{pair}}
	if len(endpoints) == 1 {
		checkTokenOverRestart(ctx, endpoints, asAnn)
		return
	}

	stranger, err := connect(endpoints[2:], nameless, "", "")
	must("no login", err)
	expect("a put without a login", put(ctx, stranger, "bob/a"), rpctypes.ErrUserEmpty)
	_, err = connect(endpoints[2:], nameless, "bob", "wrong")
	expect("a wrong password", err, rpctypes.ErrAuthFailed)

	byPassword, err := connect(endpoints[2:], nameless, "bob", "bob")
	must("password", err)
	byCertificate, err := connect(endpoints[:2], asAnn, "", "")
	must("certificate", err)
	byBoth, err := connect(endpoints[:2], asAnn, "bob", "bob")
	must("both", err)
	logins := []struct {
		name, own, foreign string
		client             *clientv3.Client
	}{
		{"password", "bob/", "ann/", byPassword},
		{"certificate", "ann/", "bob/", byCertificate},
		{"both", "bob/", "ann/", byBoth},
	}
	checkRights := func(moment string) {
		for _, login := range logins {
			what := login.name + " " + moment
			must(what, putDespiteFailOver(ctx, login.client, login.own+moment))
			expect(what, putDespiteFailOver(ctx, login.client, login.foreign), rpctypes.ErrPermissionDenied)
			fmt.Println("ok:", what)
		}
	}
	checkRights("at first")
	waitUntilNoTokenIsValid(ctx, os.Args[2])
	checkRights("after the tokens expired")

	watch := byCertificate.Watch(ctx, "ann/", clientv3.WithPrefix(), clientv3.WithCreatedNotify())
	created := <-watch
	must("watch", created.Err())
	for member := range endpoints[:2] {
		ask(fmt.Sprintf("kill %d", member))
		moment := fmt.Sprintf("without member %d", member)
		checkRights(moment)
		waitForEvent(watch, "ann/"+moment)
		ask(fmt.Sprintf("restart %d", member))
	}
}
