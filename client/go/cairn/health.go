package cairn

import (
	"sync"

	api "cairn.dev/api/v1"
	"google.golang.org/protobuf/proto"
)

// NeedsRestart is what Apply returns to accept a configuration that the program uses only after a restart.
// Operators see why, which should name the keys.
func NeedsRestart(why string) error { return restartError(why) }

type restartError string

func (e restartError) Error() string { return "needs a restart: " + string(e) }

// SetUnhealthy says that the program does not work at present. The guards of all its configurations count it as
// unhealthy until SetHealthy. Operators see why. If one configuration has had a secret, they see it only at those with
// secrets, where members protect it.
func (c *Client) SetUnhealthy(why string) { c.health.set(healthState{isUnhealthy: true, why: why}) }

// SetHealthy takes back SetUnhealthy.
func (c *Client) SetHealthy() { c.health.set(healthState{}) }

type healthState struct {
	isUnhealthy bool
	why         string
}

// addTo returns the report with this health. secrets are all that the client has had.
func (h healthState) addTo(verdict *api.ReportConfigRequest, config *Config, secrets *Config) *api.ReportConfigRequest {
	if !h.isUnhealthy {
		return verdict
	}
	report := proto.Clone(verdict).(*api.ReportConfigRequest)
	report.Unhealthy = proto.Bool(true)
	switch {
	case report.Rejected:
	case len(secrets.secrets) > 0 && len(config.secrets) == 0:
		report.Reason = "withheld, because the program has secrets of another configuration"
	default:
		report.Reason = plainText(secrets.withoutSecrets(h.why), maxNoteBytes)
	}
	return report
}

// programHealth is healthy in its zero value.
type programHealth struct {
	mutex   sync.Mutex
	state   healthState
	secrets map[string]string // the latest value of each secret, by namespace and key
	changed chan struct{}     // is closed at the next change; nil while nobody waits
}

func (h *programHealth) set(state healthState) {
	h.mutex.Lock()
	defer h.mutex.Unlock()
	if state != h.state && h.changed != nil {
		close(h.changed)
		h.changed = nil
	}
	h.state = state
}

func (h *programHealth) latest() (healthState, <-chan struct{}) {
	h.mutex.Lock()
	defer h.mutex.Unlock()
	if h.changed == nil {
		h.changed = make(chan struct{})
	}
	return h.state, h.changed
}

// noteSecrets remembers the secrets of config, and returns those of all configurations as one.
func (h *programHealth) noteSecrets(namespace string, config *Config) *Config {
	h.mutex.Lock()
	defer h.mutex.Unlock()
	if h.secrets == nil {
		h.secrets = map[string]string{}
	}
	for key := range config.secrets {
		h.secrets[namespace+" "+key] = config.Values[key]
	}
	all := &Config{Values: map[string]string{}, secrets: map[string]bool{}}
	for key, value := range h.secrets {
		all.Values[key], all.secrets[key] = value, true
	}
	return all
}
