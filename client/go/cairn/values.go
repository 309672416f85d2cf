package cairn

import (
	"encoding/json"
	"fmt"
	"math"
	"regexp"
	"sort"
	"strconv"
	"strings"
	"time"
)

const mask = "(secret)"

// Config is a namespace's items, with the inherited ones. Goroutines share it, so do not change it.
//
// The typed getters return the fallback for a missing key. For a value of another type, they return the fallback
// and an error. Values holds secrets in clear, but a printed Config and its JSON form hide them.
type Config struct {
	Values  map[string]string
	Release uint64 // 0 if the namespace has no release
	Cached  bool   // the configuration is the local copy

	secrets map[string]bool
}

// IsSecret is true if the item is a secret.
func (c *Config) IsSecret(key string) bool { return c.secrets[key] }

var (
	decimal      = regexp.MustCompile(`^[+-]?(\d+(\.\d*)?|\.\d+)([eE][+-]?\d+)?$`)
	durationPart = regexp.MustCompile(`(\d+(?:\.\d+)?)(ms|s|m|h|d)`)
	units        = map[string]time.Duration{
		"ms": time.Millisecond, "s": time.Second, "m": time.Minute, "h": time.Hour, "d": 24 * time.Hour,
	}
	booleans = map[string]bool{
		"true": true, "yes": true, "on": true, "1": true, "false": false, "no": false, "off": false, "0": false,
	}
)

// get leaves the value out of its error, because it may be a secret.
func get[T any](c *Config, key string, fallback T, what string, parse func(string) (T, bool)) (T, error) {
	text, isSet := c.Values[key]
	if !isSet {
		return fallback, nil
	}
	if value, ok := parse(strings.TrimSpace(text)); ok {
		return value, nil
	}
	return fallback, fmt.Errorf("the value of %s is not %s", key, what)
}

// Int reads a decimal integer.
func (c *Config) Int(key string, fallback int) (int, error) {
	return get(c, key, fallback, "an integer", func(text string) (int, bool) {
		value, err := strconv.Atoi(text)
		return value, err == nil
	})
}

// Float reads a decimal number.
func (c *Config) Float(key string, fallback float64) (float64, error) {
	return get(c, key, fallback, "a number", func(text string) (float64, bool) {
		value, err := strconv.ParseFloat(text, 64)
		return value, err == nil && decimal.MatchString(text)
	})
}

// Bool reads true, yes, on, 1 and their opposites, in any case.
func (c *Config) Bool(key string, fallback bool) (bool, error) {
	return get(c, key, fallback, "true or false", func(text string) (bool, bool) {
		value, ok := booleans[strings.ToLower(text)]
		return value, ok
	})
}

// Duration reads numbers with the units ms, s, m, h and d, as in 1m30s.
func (c *Config) Duration(key string, fallback time.Duration) (time.Duration, error) {
	return get(c, key, fallback, "a duration such as 1m30s", func(text string) (time.Duration, bool) {
		nanoseconds, length := 0.0, 0
		for _, part := range durationPart.FindAllStringSubmatch(text, -1) {
			number, _ := strconv.ParseFloat(part[1], 64) // Too many digits give infinity, which is refused below.
			nanoseconds, length = nanoseconds+number*float64(units[part[2]]), length+len(part[0])
		}
		return time.Duration(math.Round(nanoseconds)), text != "" && length == len(text) && nanoseconds < math.MaxInt64
	})
}

// JSON decodes a value into target. A missing key leaves target as it is.
func (c *Config) JSON(key string, target any) error {
	_, err := get(c, key, false, "JSON of the expected form", func(text string) (bool, bool) {
		return true, json.Unmarshal([]byte(text), target) == nil
	})
	return err
}

type shownConfig struct {
	Values  map[string]string
	Release uint64
	Cached  bool
}

func (c Config) shown() shownConfig {
	values := make(map[string]string, len(c.Values))
	for key, value := range c.Values {
		if values[key] = value; c.secrets[key] {
			values[key] = mask
		}
	}
	return shownConfig{values, c.Release, c.Cached}
}

// Format prints the configuration without its secrets.
func (c Config) Format(state fmt.State, _ rune) { fmt.Fprintf(state, "%+v", c.shown()) }

// MarshalJSON hides the secrets from structured loggers.
func (c Config) MarshalJSON() ([]byte, error) { return json.Marshal(c.shown()) }

// withoutSecrets replaces each secret in a message of the program, also where %q has escaped it.
func (c *Config) withoutSecrets(text string) string {
	var forms []string
	for key := range c.secrets {
		if value := strings.TrimSpace(c.Values[key]); value != "" {
			quoted := strconv.Quote(value)
			forms = append(forms, value, quoted[1:len(quoted)-1])
		}
	}
	sort.Slice(forms, func(a, b int) bool { return len(forms[a]) > len(forms[b]) })
	for _, form := range forms {
		text = strings.ReplaceAll(text, form, mask)
	}
	return text
}
