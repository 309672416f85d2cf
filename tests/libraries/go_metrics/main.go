// Command shop is a service for test_real_prometheus.py. It has promhttp's usual metrics, and sends itself ten
// requests a second. Its configuration can make them fail, slow or hang, while the program stays healthy.
//
// usage: shop NAMESPACE ADDRESS
package main

import (
	"context"
	"log"
	"math/rand"
	"net/http"
	"net/http/httptest"
	"os"
	"sync/atomic"
	"time"

	"cairn.dev/cairn"
	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/promauto"
	"github.com/prometheus/client_golang/prometheus/promhttp"
)

var mode atomic.Value

func serve(answer http.ResponseWriter, _ *http.Request) {
	if rand.Float64() >= 0.3 {
		return
	}
	switch mode.Load() {
	case "fails":
		answer.WriteHeader(http.StatusInternalServerError)
	case "slow":
		time.Sleep(time.Second)
	case "hangs":
		select {}
	}
}

func main() {
	client, err := cairn.New(cairn.OptionsFromEnv())
	if err != nil {
		log.Fatal(err)
	}
	apply := func(config *cairn.Config) error {
		mode.Store(config.Values["mode"])
		return nil
	}
	options := cairn.ConfigOptions{Namespace: os.Args[1], ID: os.Args[2], Apply: apply}
	if _, err := client.FollowConfig(context.Background(), options); err != nil {
		log.Fatal(err)
	}
	requests := promauto.NewCounterVec(prometheus.CounterOpts{Name: "http_requests_total"}, []string{"code"})
	times := promauto.NewHistogramVec(prometheus.HistogramOpts{Name: "http_request_duration_seconds"}, nil)
	handler := promhttp.InstrumentHandlerCounter(requests, promhttp.InstrumentHandlerDuration(times, http.HandlerFunc(serve)))
	handler = promhttp.InstrumentHandlerInFlight(promauto.NewGauge(prometheus.GaugeOpts{Name: "http_requests_in_flight"}), handler).ServeHTTP
	go func() {
		for range time.Tick(100 * time.Millisecond) {
			go handler.ServeHTTP(httptest.NewRecorder(), httptest.NewRequest(http.MethodGet, "/", nil))
		}
	}()
	log.Fatal(http.ListenAndServe(os.Args[2], http.HandlerFunc(func(answer http.ResponseWriter, request *http.Request) {
		if mode.Load() == "mute" {
			answer.WriteHeader(http.StatusServiceUnavailable)
			return
		}
		promhttp.Handler().ServeHTTP(answer, request)
	})))
}
