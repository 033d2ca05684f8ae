#include "meta/tables/buckets/command_bucket.h"

#include "meta/tables/replication/command_link.h"
