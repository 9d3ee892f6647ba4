#include "process/closed_stores.h"

#include <stddef.h>
#include <stdlib.h>
#include <string.h>

#include "platform/cpu/atomic.h"
#include "object/holders/token.h"

/* Lock-free stack of stores that the garbage collector has finalized. Any thread may push. */
static plasmid_store *dropped;

static plasmid_store *closed; /* closed stores that the application still references */
static pm_client *detached;   /* detached clients that a store or a pending deallocator still refers to */
static pm_client *spare;

/* The garbage collector's finalizer for a store; queues the store for cleanup. It may run on any thread, at any time.
 * Another thread may free the store as soon as it is on the `dropped` stack. */
PLASMID_API void plasmid_drop(void *bytes, void *context) {
	(void)bytes;
	plasmid_store *store = context, *head = pm_load(&dropped);
	pm_client *client = store->client;
	bool open = pm_load(&store->closed) == 0;
	do
		store->next_dropped = head;
	while (!pm_cas(&dropped, &head, store));
	if (!open)
		return;
	/* The store is still open, so set `late` to ask the notifier thread to close it. That thread polls the flag every 250
	 * ms. Waking it would write to shared memory, which may already be unmapped. */
	pm_store(&client->late, 1);
}

static void free_store(plasmid_store *store) {
	if (store->previous != NULL)
		store->previous->next = store->next;
	else
		closed = store->next;
	if (store->next != NULL)
		store->next->previous = store->previous;
	store->client->registration.refs--;
	free(store);
}

void pm_store_release(plasmid_store *store) {
	store->finished = true;
	store->previous = NULL;
	store->next = closed;
	if (closed != NULL)
		closed->previous = store;
	closed = store;
	if (store->dropped)
		free_store(store);
}

/* Returns whether a detached client's struct can be reused. It cannot while a store refers to it, or while the
 * deallocator of one of its tokens has yet to run. Reads only process-local memory. */
static bool is_unused(pm_client *client) {
	if (client->tokens.high > 1)
		pm_drain_released(client, UINT32_MAX);
	return pm_tokens_free(client) && client->registration.refs == 0;
}

static void free_clients(void) {
	for (pm_client **at = &detached; *at != NULL;) {
		pm_client *client = *at;
		if (!is_unused(client)) {
			at = &client->registration.next;
			continue;
		}
		*at = client->registration.next;
		free(client->file.path);
		client->file.path = NULL;
		client->registration.next = spare;
		spare = client;
	}
}

void pm_closed_stores_free(void) {
	for (plasmid_store *store = pm_exchange(&dropped, NULL); store != NULL;) {
		plasmid_store *next = store->next_dropped;
		store->dropped = true;
		if (store->finished)
			free_store(store);
		store = next;
	}
	free_clients();
}

pm_client *pm_client_new(void) {
	pm_client *client = spare;
	if (client == NULL)
		return calloc(1, sizeof *client);
	spare = client->registration.next;
	uint32_t index = client->index;
	memset(client, 0, offsetof(pm_client, late));
	client->index = index;
	client->registration.hidden = 1;
	pm_store(&client->late, 0);
	pm_store(&client->closing, 0);
	return client;
}

void pm_client_recycle(pm_client *client) {
	client->registration.next = detached;
	detached = client;
	free_clients();
}
