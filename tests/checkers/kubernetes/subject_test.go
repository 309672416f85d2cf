package kubernetes

import (
	"context"
	"errors"
	"strconv"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	clientv3 "go.etcd.io/etcd/client/v3"
	etcdclient "go.etcd.io/etcd/client/v3/kubernetes"
	"k8s.io/apimachinery/pkg/api/apitesting"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/fields"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/runtime/serializer"
	"k8s.io/apiserver/pkg/apis/example"
	examplev1 "k8s.io/apiserver/pkg/apis/example/v1"
	"k8s.io/apiserver/pkg/storage"
	"k8s.io/apiserver/pkg/storage/cacher"
	"k8s.io/apiserver/pkg/storage/etcd3"
	serverfeature "k8s.io/apiserver/pkg/storage/feature"
	suite "k8s.io/apiserver/pkg/storage/testing"
	"k8s.io/utils/clock"
)

const (
	podPrefix   = "/pods/"
	valuePrefix = "test!"
	patience    = time.Minute
)

var pods = schema.GroupResource{Resource: "pods"}

func newPod() runtime.Object     { return &example.Pod{} }
func newPodList() runtime.Object { return &example.PodList{} }

// A subject is Kubernetes' storage on one member, with the hooks that the suite's functions ask for.
type subject struct {
	storage.Interface
	cached      bool
	client      *etcdclient.Client
	lists       *suite.KubernetesRecorder
	reads       *suite.KVRecorder
	codec       runtime.Codec
	prefixer    *suite.PrefixTransformer
	transformer *replaceableTransformer
}

// newStore returns Kubernetes' etcd3 store.
func newStore(t *testing.T, endpoint string) *subject {
	client, err := etcdclient.New(clientv3.Config{Endpoints: []string{endpoint}, DialTimeout: patience})
	require.NoError(t, err)
	t.Cleanup(func() { client.Close() })
	s := &subject{client: client, lists: suite.NewKubernetesRecorder(client.Kubernetes)}
	s.reads = suite.NewKVRecorder(client.KV, s.lists)
	client.Kubernetes, client.KV = s.lists, s.reads

	types := runtime.NewScheme()
	metav1.AddToGroupVersion(types, metav1.SchemeGroupVersion)
	require.NoError(t, errors.Join(example.AddToScheme(types), examplev1.AddToScheme(types)))
	s.codec = apitesting.TestCodec(serializer.NewCodecFactory(types), examplev1.SchemeGroupVersion)
	s.prefixer, s.transformer = suite.NewPrefixTransformer([]byte(valuePrefix), false), &replaceableTransformer{}
	s.transformer.use(s.prefixer)

	compactor := etcd3.NewCompactor(client.Client, 0, clock.RealClock{}, nil)
	t.Cleanup(compactor.Stop)
	// The suite waits 30 s for a key to expire, and a shared lease lasts a minute by default.
	leases := etcd3.NewDefaultLeaseManagerConfig()
	leases.ReuseDurationSeconds = 1
	versioner := storage.APIObjectVersioner{}
	store, err := etcd3.New(client, compactor, s.codec, newPod, newPodList, "", podPrefix, pods, s.transformer, leases,
		etcd3.NewDefaultDecoder(s.codec, versioner), versioner)
	require.NoError(t, err)
	t.Cleanup(store.Close)
	s.Interface = store
	return s
}

// addCache puts Kubernetes' watch cache in front of the store.
func (s *subject) addCache(t *testing.T, keyOf func(string, runtime.Object) (string, error)) {
	cache, err := cacher.NewCacherFromConfig(cacher.Config{
		Storage:             s.Interface,
		Versioner:           s.Versioner(),
		GroupResource:       pods,
		EventsHistoryWindow: cacher.DefaultEventFreshDuration,
		ResourcePrefix:      podPrefix,
		KeyFunc:             func(pod runtime.Object) (string, error) { return keyOf(podPrefix, pod) },
		GetAttrsFunc:        selectable,
		NewFunc:             newPod,
		NewListFunc:         newPodList,
		Codec:               s.codec,
	})
	require.NoError(t, err)
	t.Cleanup(cache.Stop)
	require.NoError(t, cache.Wait(t.Context()))
	front := cacher.NewCacheDelegator(cache, s.Interface)
	t.Cleanup(front.Stop)
	s.Interface, s.cached = front, true
}

func selectable(object runtime.Object) (labels.Set, fields.Set, error) {
	pod := object.(*example.Pod)
	return pod.Labels, fields.Set{
		"metadata.name":      pod.Name,
		"metadata.namespace": pod.Namespace,
		"spec.nodeName":      pod.Spec.NodeName,
	}, nil
}

// compact compacts as kube-apiserver does, and waits until the storage has noticed it.
func (s *subject) compact(ctx context.Context, t *testing.T, resourceVersion string) {
	revision, err := strconv.ParseInt(resourceVersion, 10, 64)
	require.NoError(t, err)
	_, _, compacted, err := etcd3.Compact(ctx, s.client.Client, 0, revision)
	require.NoError(t, err)
	require.Equal(t, revision, compacted)
	require.Eventually(t, func() bool { return s.CompactRevision() == revision }, patience, 20*time.Millisecond)
}

func (s *subject) writeElsewhere(ctx context.Context, t *testing.T) int64 {
	response, err := s.client.KV.Put(ctx, "elsewhere", "")
	require.NoError(t, err)
	return response.Header.Revision
}

// checkStored reads a pod past Kubernetes' layers.
func (s *subject) checkStored(ctx context.Context, t *testing.T, key string) {
	response, err := s.client.KV.Get(ctx, key)
	require.NoError(t, err)
	require.Len(t, response.Kvs, 1)
	stored, err := runtime.Decode(s.codec, response.Kvs[0].Value[len(valuePrefix):])
	require.NoError(t, err)
	require.Empty(t, stored.(*example.Pod).ResourceVersion)
}

// checkPages checks how many pods the store has decoded for a list. The cache decodes pods at other times too.
func (s *subject) checkPages(t *testing.T, _, expected uint64) {
	if !s.cached {
		require.Equal(t, expected, s.prefixer.GetReadsAndReset())
	}
}

// checkStreams checks that RangeStream has served lists. Kubernetes silently reads pages if a server refuses it.
func (s *subject) checkStreams(t *testing.T) {
	require.Positive(t, s.reads.GetStreamReadsAndReset())
	require.True(t, serverfeature.DefaultFeatureSupportChecker.Supports(storage.RangeStream))
}

// withSizes lets the store estimate the pods' sizes. The cache does that by itself.
func (s *subject) withSizes(t *testing.T) *subject {
	if s.cached {
		return s
	}
	require.NoError(t, s.EnableResourceSizeEstimation(func(ctx context.Context) (keys []string, err error) {
		response, err := s.client.KV.Get(ctx, podPrefix, clientv3.WithPrefix(), clientv3.WithKeysOnly())
		if err != nil {
			return nil, err
		}
		for _, pair := range response.Kvs {
			keys = append(keys, string(pair.Key))
		}
		return keys, nil
	}))
	return s
}

func (s *subject) withUnsafeDeletion() *subject {
	s.Interface = etcd3.NewStoreWithUnsafeCorruptObjectDeletion(s.Interface, pods)
	return s
}

// creationsWait is for functions that read from the cache right after they have created a pod.
type creationsWait struct{ *subject }

func (c creationsWait) Create(ctx context.Context, key string, pod, created runtime.Object, ttl uint64) error {
	if err := c.subject.Create(ctx, key, pod, created, ttl); err != nil {
		return err
	}
	// A read with a version waits until the cache has that version.
	return c.Get(ctx, key, storage.GetOptions{ResourceVersion: created.(*example.Pod).ResourceVersion}, newPod())
}
