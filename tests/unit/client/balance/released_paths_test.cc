// Released programs include the balancing headers from client/balance/, where links to common/balance/
// remain.
#include <type_traits>

#include "client/balance/alias_table.h"
#include "client/balance/candidate.h"
#include "client/balance/maglev.h"
#include "client/balance/outlier.h"
#include "client/balance/picker.h"
#include "client/balance/pickers.h"
#include "client/balance/random.h"
#include "client/balance/ring_hash.h"
#include "client/balance/smooth_weighted.h"
#include "client/balance/zone_first.h"

static_assert(std::is_enum_v<cairn::balance::Policy>);
