#include "process/exit.h"

#include "segment/lock/lock.h"
#include "process/attach.h"
#include "platform/cpu/atomic.h"
#include "platform/process/process.h"
#include "segment/lock/release_queue.h"
#include "segment/client/registry.h"

/* Maximum wait for the registry mutex or a store's lock, if nothing is lost by giving up. */
#define EXIT_TIMEOUT_MS 500u

static bool exiting;

/* Marks the client as cleanly closed, so that other processes don't report it as dead. If this was the last client of a
 * store created with PLASMID_OPEN_LAST_CLOSE, also destroys the store. */
static void close_client(pm_client *client) {
	if (pm_load(&client->refused) != 0 || pm_lock_held_here(client))
		return;
	/* Being reaped releases everything, but it would redeliver a message whose acknowledgement is still postponed. */
	if (pm_has_postponed(client) && pm_lock(client) == 0)
		pm_unlock(client);
	client->is_exiting = true;
	if (pm_load(&client->stores.count) != 0)
		pm_linger(client, EXIT_TIMEOUT_MS * 1000000ull);
	else
		pm_deactivate(client); /* again, because releasing views since the close has outdated the clean mark */
}

/* Marks all of this process's clients as closed. Gives up if the registry mutex stays locked, which happens if a signal
 * handler calls exit while the interrupted code holds it. Other processes then treat this process as a dead client. */
static void close_all(void) {
	if (!pm_mutex_lock_within(&pm_registry_mutex, EXIT_TIMEOUT_MS * 1000000ull))
		return;
	pm_registry_each(close_client);
	pm_store(&exiting, true);
	pm_mutex_unlock(&pm_registry_mutex);
}

bool pm_exiting(void) {
	return pm_load(&exiting);
}

void pm_exit_install(void) {
	pm_process_at_exit(close_all);
}
