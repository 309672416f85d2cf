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
	// Check is a health check that the members run. Add it to Instance.Checks. It uses the first port unless you set Port.
	Check = api.Check
)

// HTTPCheck returns a check that expects a status from 200 to 299.
func HTTPCheck(id, path string) *Check {
	return &Check{Id: id, Kind: &api.Check_Http{Http: &api.HttpCheck{Path: path}}}
}

// TCPCheck returns a check that opens a connection.
func TCPCheck(id string) *Check { return &Check{Id: id, Kind: &api.Check_Tcp{Tcp: &api.TcpCheck{}}} }

// GRPCCheck returns a check that calls grpc.health.v1. An empty service means the whole server.
func GRPCCheck(id, service string) *Check {
	return &Check{Id: id, Kind: &api.Check_Grpc{Grpc: &api.GrpcCheck{Service: service}}}
}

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
