#include "segment/lock/release_queue.h"

#include <stdlib.h>
#include <string.h>

#include "segment/wait/waiters.h"

typedef struct pm_postponed {
	struct pm_postponed *next;
	pm_release_function *release;
	uint64_t arguments[];
} pm_postponed;

bool pm_release_queue_push(pm_client *client, pm_release_function *release, const void *arguments, size_t bytes) {
	pm_postponed *entry = malloc(sizeof *entry + bytes);
	if (entry == NULL)
		return false;
	entry->release = release;
	memcpy(entry->arguments, arguments, bytes);
	pm_postponed *last = pm_load_relaxed(&client->postponed.pushed);
	do
		entry->next = last;
	while (!pm_cas(&client->postponed.pushed, &last, entry));
	if (last == NULL)
		pm_notifier_wake(client);
	return true;
}

/* Removes the oldest entry. The others stay with the client, because damage can unwind the call that runs them. */
static pm_postponed *take_oldest(pm_client *client) {
	pm_postponed *oldest = client->postponed.ordered;
	if (oldest == NULL)
		for (pm_postponed *entry = pm_exchange(&client->postponed.pushed, NULL), *next; entry != NULL; entry = next) {
			next = entry->next;
			entry->next = oldest;
			oldest = entry;
		}
	pm_store_relaxed(&client->postponed.ordered, oldest == NULL ? NULL : oldest->next);
	return oldest;
}

void pm_release_queue_run(pm_client *client) {
	for (pm_postponed *entry; (entry = take_oldest(client)) != NULL; free(entry))
		entry->release(client, entry->arguments);
}

void pm_release_queue_discard(pm_client *client) {
	for (pm_postponed *entry; (entry = take_oldest(client)) != NULL;)
		free(entry);
}
