#include "segment/client/registry.h"

#include "base/error.h"
#include "platform/cpu/atomic.h"

pm_mutex pm_registry_mutex = PM_MUTEX_INIT;
static pm_client *clients[PM_REGISTRY_SIZE];
static uint32_t last;

pm_client *pm_registry_at(uint32_t index) {
	return index < PM_REGISTRY_SIZE ? pm_load(&clients[index]) : NULL;
}

uint32_t pm_registry_last(void) {
	return last;
}

pm_client *pm_registry_find(uint64_t device, uint64_t inode) {
	for (uint32_t i = 1; i <= last; i++)
		if (clients[i] != NULL && clients[i]->registration.hidden == 0 && pm_load(&clients[i]->refused) == 0 &&
		    clients[i]->file.device == device && clients[i]->file.inode == inode)
			return clients[i];
	return NULL;
}

/* Index 0 stays unused, because the index is packed into the context passed to buffer deallocators, which must not be
 * 0. */
int32_t pm_registry_add(pm_client *client) {
	client->registration.hidden = 0;
	if (client->index != 0)
		return 0;
	if (last + 1 >= PM_REGISTRY_SIZE)
		return pm_fail(PLASMID_E_INVALID, "a process can have at most %u stores open", PM_REGISTRY_SIZE - 1);
	client->index = ++last;
	pm_store(&clients[client->index], client);
	return 0;
}

void pm_registry_hide(pm_client *client) {
	client->registration.hidden = 1;
}

void pm_registry_each(void (*visit)(pm_client *)) {
	for (uint32_t i = 1; i <= last; i++)
		if (pm_load(&clients[i]) != NULL && clients[i]->registration.hidden == 0)
			visit(clients[i]);
}
