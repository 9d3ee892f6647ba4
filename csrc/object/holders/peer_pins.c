#include "object/holders/peer_pins.h"

#include "object/lifecycle/lifecycle.h"
#include "platform/cpu/atomic.h"
#include "platform/time/clock.h"

void pm_peer_pin_set(pm_client *client, uint32_t slot, bool pinned) {
	pm_entry *entry = pm_entry_at(client, slot);
	if (((entry->pins & PM_PEER_PIN) != 0) == pinned)
		return;
	pm_store(&entry->pins, entry->pins ^ PM_PEER_PIN);
	pm_update_retention(client, slot);
}

void pm_peer_pins_renew(pm_client *client, uint32_t ttl_ms) {
	pm_store(&client->super->peer_renewal, (uint64_t)ttl_ms << 32 | (uint32_t)pm_monotonic_ms());
}

bool pm_peer_pins_expired(const pm_client *client) {
	uint64_t renewal = pm_load(&client->super->peer_renewal);
	uint32_t ttl_ms = (uint32_t)(renewal >> 32);
	if (ttl_ms == 0 || (uint32_t)pm_monotonic_ms() - (uint32_t)renewal < ttl_ms)
		return false;
	for (uint32_t i = 0; i < client->plan.max_clients; i++)
		if (pm_load_relaxed(&client->records[i].serves) == PM_SERVES_NODE &&
		    pm_load(&client->records[i].state) != PM_CLIENT_FREE)
			return false;
	return true;
}
