package kubernetes

import (
	"context"
	"errors"
	"sync/atomic"

	"k8s.io/apiserver/pkg/storage/etcd3"
	suite "k8s.io/apiserver/pkg/storage/testing"
	"k8s.io/apiserver/pkg/storage/value"
)

// A replaceableTransformer lets a test change how a running store encodes and decodes values.
type replaceableTransformer struct {
	current atomic.Pointer[value.Transformer]
}

func (r *replaceableTransformer) use(next value.Transformer) { r.current.Store(&next) }

func (r *replaceableTransformer) TransformFromStorage(ctx context.Context, data []byte,
	where value.Context) ([]byte, bool, error) {
	return (*r.current.Load()).TransformFromStorage(ctx, data, where)
}

func (r *replaceableTransformer) TransformToStorage(ctx context.Context, data []byte,
	where value.Context) ([]byte, error) {
	return (*r.current.Load()).TransformToStorage(ctx, data, where)
}

func (s *subject) UpdateTransformer(change suite.TransformerModifier) (undo func()) {
	s.transformer.use(change(s.prefixer))
	return func() { s.transformer.use(s.prefixer) }
}

func (s *subject) UpdatePrefixTransformer(change suite.PrefixTransformerModifier) (undo func()) {
	return s.UpdateTransformer(func(value.Transformer) value.Transformer {
		return change(suite.NewPrefixTransformer([]byte(valuePrefix), false))
	})
}

type unreadableValues struct{ value.Transformer }

func (unreadableValues) TransformFromStorage(context.Context, []byte, value.Context) ([]byte, bool, error) {
	return nil, false, errors.New("bits flipped")
}

func (s *subject) setUnreadable(unreadable bool) {
	if unreadable {
		s.transformer.use(unreadableValues{s.prefixer})
	} else {
		s.transformer.use(s.prefixer)
	}
}

// corruption returns the error by which the store recognises a corrupt object. Its type is private.
func corruption() error {
	marking := etcd3.WithCorruptObjErrorHandlingTransformer(unreadableValues{})
	_, _, err := marking.TransformFromStorage(context.Background(), nil, nil)
	return err
}
