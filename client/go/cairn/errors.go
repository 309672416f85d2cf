package cairn

import (
	"errors"
	"fmt"
	"io"
	"regexp"
	"strings"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
)

var (
	// ErrNoInstance means that a service has no healthy instance to pick.
	ErrNoInstance = errors.New("cairn: the service has no healthy instance")
	// ErrClosed means that the client was closed.
	ErrClosed = errors.New("cairn: the client is closed")
)

// Members send these texts (proto/errors.def). Their gRPC codes alone do not tell the errors apart.
const (
	textAuthFailed   = "etcdserver: authentication failed"
	textAuthOff      = "etcdserver: authentication is not enabled"
	textBusy         = "etcdserver: too many requests"
	textDenied       = "etcdserver: permission denied"
	textInvalidToken = "etcdserver: invalid auth token"
	textLearner      = "etcdserver: rpc not supported for learner"
	textNoLeader     = "etcdserver: no leader"
	textNoLogin      = "etcdserver: user name is empty"
	textNoPassword   = "auth: authentication failed"
	textOldLogin     = "etcdserver: revision of auth store is old"
	textOverRate     = "cairn: the user is over its limit of calls"
)

// textBadRequest comes from gRPC itself, for a name that is not UTF-8.
const textBadRequest = "grpc: error while marshaling"

const needsCertificate = "it probably needs a client certificate: set CAIRN_CERT and CAIRN_KEY"

// In TLS 1.3, a client ends its handshake before the member misses the certificate. The alert is then often lost.
var hungUp = regexp.MustCompile(`certificate required|bad certificate|reset by peer|broken pipe|EOF|preface`)

// rejectedError wraps the result of ConfigOptions.Apply.
type rejectedError struct {
	release uint64
	reason  error
	text    string // the reason without secrets
}

func (e rejectedError) Error() string {
	return fmt.Sprintf("cairn: release %d was rejected: %s", e.release, e.text)
}

func (e rejectedError) Unwrap() error { return e.reason }

func says(err error, texts ...string) bool {
	for _, text := range texts {
		if strings.HasPrefix(status.Convert(err).Message(), text) {
			return true
		}
	}
	return false
}

// isMemberFault is true if another member, or a later attempt, may succeed.
func isMemberFault(err error) bool {
	if errors.As(err, &rejectedError{}) {
		return false // Apply may have returned the gRPC error of another server.
	}
	switch status.Code(err) {
	case codes.Unavailable, codes.DeadlineExceeded, codes.Canceled:
		return true
	}
	return err == io.EOF || says(err, textBusy, textLearner, textOverRate)
}

// asStreamEnd makes a member fault of a stream that a full member refused, or that a proxy reset.
func asStreamEnd(err error) error {
	code := status.Code(err)
	isElsewhere := code == codes.ResourceExhausted || code == codes.Internal && !says(err, textBadRequest)
	if !isElsewhere || errors.As(err, &rejectedError{}) {
		return err
	}
	return status.Error(codes.Unavailable, status.Convert(err).Message())
}
