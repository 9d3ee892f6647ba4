#include "object/space/trim.h"

#include "object/space/free_pages.h"
#include "object/space/stray_pages.h"
#include "object/space/table_pages.h"

enum stage {
	STRAYS,
	HEAP,
	TABLES
};

static int32_t shrink_tables(pm_client *client, pm_trim *trim) {
	const uint64_t before = pm_metadata_bytes(client);
	const int32_t r = pm_table_pages_return(client);
	const uint64_t after = pm_metadata_bytes(client);
	trim->bytes += r > 0 && after < before ? before - after : 0;
	return r;
}

int32_t pm_trim_step(pm_client *client, pm_trim *trim) {
	int32_t r;
	if (trim->stage == STRAYS) {
		if ((r = pm_stray_pages_return(client, &trim->cursor, &trim->bytes)) != 0)
			return r;
		/* Before the heap, because this also frees the extents of preallocated entries. */
		if (!trim->idle_only)
			pm_table_pages_mark_idle(client);
		trim->stage = HEAP;
	}
	if (trim->stage == HEAP && (r = pm_free_pages_return(client, trim->idle_only, &trim->bytes)) != 0)
		return r;
	trim->stage = TABLES;
	if ((r = shrink_tables(client, trim)) == 0 && trim->idle_only) {
		pm_table_pages_mark_idle(client);
		pm_free_pages_mark_idle(client);
	}
	return r;
}
