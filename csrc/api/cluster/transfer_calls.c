/* transfer_calls.c - the public functions that send payloads to other nodes and receive payloads from them. */
#include <stddef.h>

#include "api/store.h"
#include "api/wait/watches.h"
#include "base/checksum.h"
#include "net/receiver.h"
#include "net/sender.h"
#include "segment/wait/waiters.h"

/* Wakes this process's event loops if `wake` is set. Returns false if the store's file was truncated, in which case the
 * payload's memory is gone. */
static bool notify(const plasmid_store *store, bool wake) {
	if (wake)
		pm_wake_own(store->client);
	return pm_load(&store->client->refused) == 0;
}

/* Called by receiver threads. */
static bool notify_of_receive(pm_receive_user *user, bool wake) {
	return notify((const plasmid_store *)(const void *)((char *)user - offsetof(plasmid_store, receives)), wake);
}

/* Called by sender threads. */
static bool notify_of_send(pm_send_user *user, bool wake) {
	return notify((const plasmid_store *)(const void *)((char *)user - offsetof(plasmid_store, sends)), wake);
}

/* The store may have become unusable during a poll, which aborts its transfers. Reports that cause instead. */
static int32_t poll_result(const plasmid_store *store, int32_t result) {
	int32_t cause = result < 0 ? pm_usable(store) : 0;
	return cause != 0 ? cause : result;
}

PLASMID_API int32_t plasmid_receive_begin(plasmid_store *store, const plasmid_receive *order) {
	int32_t r = pm_usable(store);
	if (r != 0)
		return r;
	if (store->receives.notify == NULL)
		store->receives.notify = notify_of_receive;
	pm_watch_anything(store);
	return pm_receiver_order(&store->receives, order);
}

PLASMID_API int32_t plasmid_receive_poll(plasmid_store *store, uint32_t order, plasmid_received *state) {
	int32_t r = pm_usable(store);
	if (r != 0)
		return r;
	pm_watch_anything(store);
	return poll_result(store, pm_receiver_poll(&store->receives, order, state));
}

PLASMID_API int32_t plasmid_receive_end(plasmid_store *store, uint32_t order) {
	/* Works on a destroyed store too, whose drafts are still mapped. */
	pm_receiver_end_order(&store->receives, order);
	return 0;
}

PLASMID_API int32_t plasmid_send_begin(plasmid_store *store, const plasmid_send *order) {
	int32_t r = pm_usable(store);
	if (r != 0)
		return r;
	if (store->sends.notify == NULL)
		store->sends.notify = notify_of_send;
	pm_watch_anything(store);
	return pm_sender_order(&store->sends, order);
}

PLASMID_API int32_t plasmid_send_poll(plasmid_store *store, uint32_t order, uint64_t *sent) {
	int32_t r = pm_usable(store);
	if (r != 0)
		return r;
	pm_watch_anything(store);
	return poll_result(store, pm_sender_poll(&store->sends, order, sent));
}

PLASMID_API int32_t plasmid_send_end(plasmid_store *store, uint32_t order) {
	/* Works on a destroyed store too, whose leases are still mapped. */
	pm_sender_end_order(&store->sends, order);
	return 0;
}

PLASMID_API int32_t plasmid_checksum(const void *bytes, uint64_t count, uint64_t *sum) {
	pm_checksum all;
	pm_checksum_begin(&all);
	pm_checksum_add(&all, bytes, count);
	*sum = pm_checksum_end(&all);
	return 0;
}
