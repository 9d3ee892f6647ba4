#include "segment/lock/postponed.h"

#include "segment/lock/lock.h"

static int32_t run_now(pm_client *client, pm_release_function *release, const void *arguments) {
	int32_t r = PM_UNWIND_POINT(client, pm_relock_briefly(client));
	if (r != 0)
		return r;
	r = release(client, arguments);
	pm_unlock(client);
	return r;
}

int32_t pm_postpone(pm_client *client, pm_release_function *release, const void *arguments, size_t bytes) {
	/* Without memory for the entry, the only way not to lose the release is to wait. */
	while (!pm_release_queue_push(client, release, arguments, bytes)) {
		int32_t r = run_now(client, release, arguments);
		if (r != PLASMID_E_LOCK_TIMEOUT)
			return r;
	}
	return PLASMID_POSTPONED;
}

int32_t pm_run_or_postpone(pm_client *client, pm_release_function *release, const void *arguments, size_t bytes) {
	int32_t r = run_now(client, release, arguments);
	return r == PLASMID_E_LOCK_TIMEOUT ? pm_postpone(client, release, arguments, bytes) : r;
}
