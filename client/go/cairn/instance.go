package cairn

import (
	"net"
	"strconv"

	api "cairn.dev/api/v1"
)

type (
	// Instance is one instance of a service.
	Instance = api.Instance
	// Port is a port of an instance.
	Port = api.Port
)

// An instance can report these states. Passing and Warning are healthy.
const (
	Starting = api.InstanceState_INSTANCE_STATE_STARTING
	Passing  = api.InstanceState_INSTANCE_STATE_PASSING
	Warning  = api.InstanceState_INSTANCE_STATE_WARNING
	Critical = api.InstanceState_INSTANCE_STATE_CRITICAL
)

// HostPort returns HOST:PORT for the port with that name. An empty name means the first port.
// The result is empty if the instance has no such port.
func HostPort(instance *Instance, portName string) string {
	for _, port := range instance.GetPorts() {
		if portName == "" || port.Name == portName {
			return net.JoinHostPort(instance.Address, strconv.Itoa(int(port.Number)))
		}
	}
	return ""
}

func weightOf(instance *Instance) int64 {
	if instance.Weight == nil {
		return 1
	}
	return int64(*instance.Weight)
}

// preferred returns the instances that should get traffic: the healthy and wanted ones of the best priority.
// Instances of weight 0 rank behind all others.
func preferred(instances []*Instance, isWanted func(*Instance) bool) []*Instance {
	rank := func(instance *Instance) uint32 {
		if weightOf(instance) == 0 {
			return instance.Priority + 1<<16
		}
		return instance.Priority
	}
	var best []*Instance
	for _, instance := range instances {
		switch {
		case instance.State != Passing && instance.State != Warning, !isWanted(instance):
		case len(best) == 0 || rank(instance) < rank(best[0]):
			best = append(best[:0], instance)
		case rank(instance) == rank(best[0]):
			best = append(best, instance)
		}
	}
	return best
}
