package kubernetes

import (
	"context"
	"testing"

	"k8s.io/apiserver/pkg/features"
	"k8s.io/apiserver/pkg/storage"
	suite "k8s.io/apiserver/pkg/storage/testing"
)

const unsafeDeletion = features.AllowUnsafeMalformedObjectDeletion

// plain adapts a function that needs no hooks.
func plain(function func(context.Context, *testing.T, storage.Interface)) func(context.Context, *testing.T, *subject) {
	return func(ctx context.Context, t *testing.T, s *subject) { function(ctx, t, s) }
}

var cases = []testCase{
	{name: "RunTestCreateWithTTL", call: plain(suite.RunTestCreateWithTTL)},
	{name: "RunTestCreateWithKeyExist", call: plain(suite.RunTestCreateWithKeyExist)},
	{name: "RunTestGet", call: plain(suite.RunTestGet)},
	{name: "RunTestUnconditionalDelete", call: plain(suite.RunTestUnconditionalDelete)},
	{name: "RunTestConditionalDelete", call: plain(suite.RunTestConditionalDelete)},
	{name: "RunTestDeleteWithSuggestion", call: plain(suite.RunTestDeleteWithSuggestion)},
	{name: "RunTestDeleteWithSuggestionAndConflict", call: plain(suite.RunTestDeleteWithSuggestionAndConflict)},
	{name: "RunTestDeleteWithConflict", call: plain(suite.RunTestDeleteWithConflict)},
	{name: "RunTestDeleteWithSuggestionOfDeletedObject",
		call: plain(suite.RunTestDeleteWithSuggestionOfDeletedObject)},
	{name: "RunTestValidateDeletionWithSuggestion", call: plain(suite.RunTestValidateDeletionWithSuggestion)},
	{name: "RunTestValidateDeletionWithOnlySuggestionValid",
		call: plain(suite.RunTestValidateDeletionWithOnlySuggestionValid)},
	{name: "RunTestPreconditionalDeleteWithSuggestion", call: plain(suite.RunTestPreconditionalDeleteWithSuggestion)},
	{name: "RunTestPreconditionalDeleteWithOnlySuggestionPass",
		call: plain(suite.RunTestPreconditionalDeleteWithOnlySuggestionPass)},
	{name: "RunTestGetListRecursivePrefix", call: plain(suite.RunTestGetListRecursivePrefix)},
	{name: "RunTestGuaranteedUpdateWithTTL", call: plain(suite.RunTestGuaranteedUpdateWithTTL)},
	{name: "RunTestGuaranteedUpdateWithConflict", call: plain(suite.RunTestGuaranteedUpdateWithConflict)},
	{name: "RunTestGuaranteedUpdateWithSuggestionAndConflict",
		call: plain(suite.RunTestGuaranteedUpdateWithSuggestionAndConflict)},
	{name: "RunTestListPaging", call: plain(suite.RunTestListPaging)},
	{name: "RunTestNamespaceScopedList", call: plain(suite.RunTestNamespaceScopedList)},
	{name: "RunTestKeySchema", call: plain(suite.RunTestKeySchema)},
	{name: "RunTestWatch", call: plain(suite.RunTestWatch)},
	{name: "RunTestDeleteTriggerWatch", call: plain(suite.RunTestDeleteTriggerWatch)},
	{name: "RunTestWatchFromNonZero", call: plain(suite.RunTestWatchFromNonZero)},
	{name: "RunTestDelayedWatchDelivery", call: plain(suite.RunTestDelayedWatchDelivery)},
	{name: "RunTestWatcherTimeout", call: plain(suite.RunTestWatcherTimeout)},
	{name: "RunTestWatchDeleteEventObjectHaveLatestRV", call: plain(suite.RunTestWatchDeleteEventObjectHaveLatestRV)},
	{name: "RunTestWatchInitializationSignal", call: plain(suite.RunTestWatchInitializationSignal)},
	{name: "RunTestNamespaceScopedWatch", call: plain(suite.RunTestNamespaceScopedWatch)},
	{name: "RunSendInitialEventsBackwardCompatibility", call: plain(suite.RunSendInitialEventsBackwardCompatibility)},
	{name: "RunTestClusterScopedWatch", clusterScoped: true, call: plain(suite.RunTestClusterScopedWatch)},
	{name: "RunTestOptionalWatchBookmarksWithCorrectResourceVersion", only: "cache",
		call: plain(suite.RunTestOptionalWatchBookmarksWithCorrectResourceVersion)},
	{name: "RunWatchSemantics", withAndWithout: features.EtcdRangeStream,
		call: func(ctx context.Context, t *testing.T, s *subject) {
			suite.RunWatchSemantics(ctx, t, creationsWait{s})
		}},
	{name: "RunWatchSemanticInitialEventsExtended", withAndWithout: features.EtcdRangeStream,
		call: func(ctx context.Context, t *testing.T, s *subject) {
			suite.RunWatchSemanticInitialEventsExtended(ctx, t, creationsWait{s})
		}},
	{name: "RunWatchListMatchSingle", withAndWithout: features.EtcdRangeStream,
		call: func(ctx context.Context, t *testing.T, s *subject) {
			suite.RunWatchListMatchSingle(ctx, t, creationsWait{s})
		}},
	{name: "RunTestCreate", call: func(ctx context.Context, t *testing.T, s *subject) {
		suite.RunTestCreate(ctx, t, s, s.checkStored)
	}},
	{name: "RunTestList", withAndWithout: features.EtcdRangeStream,
		call: func(ctx context.Context, t *testing.T, s *subject) {
			suite.RunTestList(ctx, t, s, s.compact, s.cached, s.lists)
		}},
	{name: "RunTestConsistentList", withAndWithout: features.EtcdRangeStream,
		call: func(ctx context.Context, t *testing.T, s *subject) {
			suite.RunTestConsistentList(ctx, t, s, s.writeElsewhere, s.cached, true, s.cached)
		}},
	{name: "RunTestGetListNonRecursive", call: func(ctx context.Context, t *testing.T, s *subject) {
		suite.RunTestGetListNonRecursive(ctx, t, s.writeElsewhere, s)
	}},
	{name: "RunTestListContinuation", call: func(ctx context.Context, t *testing.T, s *subject) {
		suite.RunTestListContinuation(ctx, t, s, s.checkPages)
	}},
	{name: "RunTestListPaginationRareObject", call: func(ctx context.Context, t *testing.T, s *subject) {
		suite.RunTestListPaginationRareObject(ctx, t, s, s.checkPages)
	}},
	{name: "RunTestListContinuationWithFilter", call: func(ctx context.Context, t *testing.T, s *subject) {
		suite.RunTestListContinuationWithFilter(ctx, t, s, s.checkPages)
	}},
	{name: "RunTestCompactRevision", call: func(ctx context.Context, t *testing.T, s *subject) {
		suite.RunTestCompactRevision(ctx, t, s, s.writeElsewhere, s.compact)
	}},
	{name: "RunTestStats", call: func(ctx context.Context, t *testing.T, s *subject) {
		suite.RunTestStats(ctx, t, s.withSizes(t), s.codec, s.prefixer, true)
	}},
	{name: "RunTestWatchDispatchBookmarkEvents", call: func(ctx context.Context, t *testing.T, s *subject) {
		suite.RunTestWatchDispatchBookmarkEvents(ctx, t, s, s.cached)
	}},
	{name: "RunTestDeleteWithConflictAndMissingExpectedTransformOrDecodeError", with: unsafeDeletion,
		call: func(ctx context.Context, t *testing.T, s *subject) {
			suite.RunTestDeleteWithConflictAndMissingExpectedTransformOrDecodeError(ctx, t, s, s.setUnreadable)
		}},
	{name: "RunTestDeleteExpectedTransformOrDecodeError", with: unsafeDeletion,
		call: func(ctx context.Context, t *testing.T, s *subject) {
			suite.RunTestDeleteExpectedTransformOrDecodeError(ctx, t, s, s.setUnreadable)
		}},
	{name: "RunTestDeleteWithSuggestionAndMissingExpectedTransformOrDecodeError", with: unsafeDeletion,
		call: func(ctx context.Context, t *testing.T, s *subject) {
			suite.RunTestDeleteWithSuggestionAndMissingExpectedTransformOrDecodeError(ctx, t, s)
		}},

	// Through the cache, the first function needs private fields, and Kubernetes does not run the others.
	{name: "RunTestWatchFromZero", only: "store", call: func(ctx context.Context, t *testing.T, s *subject) {
		suite.RunTestWatchFromZero(ctx, t, s, s.compact)
	}},
	{name: "RunTestWatchContextCancel", only: "store", call: plain(suite.RunTestWatchContextCancel)},
	{name: "RunTestListInconsistentContinuation", only: "store",
		call: func(ctx context.Context, t *testing.T, s *subject) {
			suite.RunTestListInconsistentContinuation(ctx, t, s, s.compact)
		}},
	{name: "RunOptionalTestProgressNotify", only: "store",
		call: func(ctx context.Context, t *testing.T, s *subject) {
			suite.RunOptionalTestProgressNotify(ctx, t, s, s.writeElsewhere)
		}},
	{name: "RunTestGuaranteedUpdate", only: "store", call: func(ctx context.Context, t *testing.T, s *subject) {
		suite.RunTestGuaranteedUpdate(ctx, t, s, s.checkStored)
	}},
	{name: "RunTestGuaranteedUpdateChecksStoredData", only: "store",
		call: func(ctx context.Context, t *testing.T, s *subject) {
			suite.RunTestGuaranteedUpdateChecksStoredData(ctx, t, s)
		}},
	{name: "RunTestListResourceVersionMatch", only: "store",
		call: func(ctx context.Context, t *testing.T, s *subject) {
			suite.RunTestListResourceVersionMatch(ctx, t, s)
		}},
	{name: "RunTestTransformationFailure", only: "store",
		call: func(ctx context.Context, t *testing.T, s *subject) {
			suite.RunTestTransformationFailure(ctx, t, s)
		}},
	{name: "RunTestWatchError", only: "store", call: func(ctx context.Context, t *testing.T, s *subject) {
		suite.RunTestWatchError(ctx, t, s)
	}},
	{name: "RunWatchErrorIsBlockingFurtherEvents", only: "store",
		call: func(ctx context.Context, t *testing.T, s *subject) {
			suite.RunWatchErrorIsBlockingFurtherEvents(ctx, t, s)
		}},
	{name: "RunTestGetListWithoutErrorAggregation", only: "store", without: unsafeDeletion,
		call: func(ctx context.Context, t *testing.T, s *subject) {
			suite.RunTestGetListWithoutErrorAggregation(ctx, t, s, corruption())
		}},
	{name: "RunTestGetListWithErrorAggregation", only: "store", with: unsafeDeletion,
		call: func(ctx context.Context, t *testing.T, s *subject) {
			suite.RunTestGetListWithErrorAggregation(ctx, t, s.withUnsafeDeletion(), corruption())
		}},
	{name: "RunTestWatchWithUnsafeDelete", only: "store", with: unsafeDeletion,
		call: func(ctx context.Context, t *testing.T, s *subject) {
			suite.RunTestWatchWithUnsafeDelete(ctx, t, s, corruption())
		}},
}
