#include "process/fault_handler.h"

#include <errno.h>
#include <stdint.h>
#include <string.h>

#include "segment/client.h"
#include "recovery/truncation.h"
#include "process/notifier.h"
#include "object/name_index.h"
#include "segment/lock.h"
#include "platform/atomic.h"
#include "platform/barrier.h"
#include "platform/page.h"
#include "platform/process.h"
#include "platform/signal.h"
#include "segment/write_fault.h"
#include "segment/capacity.h"
#include "segment/copy_on_write.h"
#include "segment/mapping_table.h"

static pm_once once = PM_ONCE_INIT;

/* ---- messages: only calls that a signal handler may make --------------------------------------- */

static void say_text(const char *text) {
	pm_stderr_write(text, strlen(text));
}

static void say_id(const uint32_t id[4]) {
	char text[32];
	for (int i = 0; i < 32; i++)
		text[i] = "0123456789abcdef"[id[i / 8] >> (28 - 4 * (i % 8)) & 15];
	pm_stderr_write(text, sizeof text);
}

static void explain(const pm_client *client, uint32_t slot, const char *why) {
	const pm_entry *entry = pm_entry_at(client, slot);
	say_text("plasmid: a write through a read-only view of the object ");
	say_id(entry->id);
	uint32_t name_bytes;
	const uint8_t *name = pm_name_seen(client, entry, &name_bytes);
	if (entry->named && name != NULL) {
		say_text(" (\"");
		pm_stderr_write((const char *)name, name_bytes);
		say_text("\")");
	}
	say_text(" in ");
	say_text(client->path);
	say_text(why);
	say_text(". A sealed object never changes: make a copy of your own with .slice() and write to that.\n");
}

/* ---- a write through a view -------------------------------------------------------------------- */

static bool covers(const pm_client *client, uint32_t slot, uint32_t granule) {
	const pm_entry *entry = pm_entry_at(client, slot);
	uint32_t start = pm_load_relaxed(&entry->start);
	return !pm_oversize(client, entry) && granule >= start && granule - start < pm_load_relaxed(&entry->granules);
}

/* Returns the object with a view on this granule. This process leases it, so it stays in place. 0: there is none. */
static uint32_t leased_at(const pm_client *client, uint32_t granule) {
	/* This is not `entries_used`, which is 0 for a moment while the tables are rebuilt. */
	uint32_t last = pm_load_relaxed(&client->super->entries_reserved);
	for (uint32_t slot = 1; slot <= last && slot <= client->plan.max_objects; slot++)
		if (pm_load_relaxed(&client->lease_count[slot]) != 0 && covers(client, slot, granule))
			return slot;
	return 0;
}

static uint64_t page_in_file(const pm_mapping *seen, uintptr_t address) {
	return (seen->at + (address - seen->address)) & ~(pm_page_bytes() - 1);
}

static uint32_t written_slot(const pm_mapping *seen, uintptr_t address) {
	uint64_t offset = address - seen->address;
	return seen->kind == PM_MAPPING_HEAP ? leased_at(seen->client, (uint32_t)(offset / PM_GRANULE)) : seen->slot;
}

/* Returns true if the instruction can be repeated, or the process must end with this fault. */
static bool on_write(const pm_mapping *seen, const pm_fault *fault) {
	pm_client *client = seen->client;
	if (seen->kind == PM_MAPPING_FILE || seen->kind == PM_MAPPING_PEEK || client->lease_count == NULL)
		return false;
	bool disk = seen->kind >= PM_MAPPING_DISK;
	uint64_t page = page_in_file(seen, fault->address);
	if (pm_load(&client->refused) != 0)
		return disk ? pm_mapping_copy_on_write(seen, seen->slot) == 0
		            : pm_mappings_zero(client, page, page + pm_page_bytes());
	uint32_t slot = written_slot(seen, fault->address);
	if (slot == 0)
		return false;
	const char *why = "";
	if (pm_load(&client->trap) == 0) {
		bool has_own_pages = disk || pm_mapping_owns_pages(client, slot);
		if (has_own_pages && pm_mapping_copy_on_write(seen, slot) == 0) {
			if (pm_write_fault_note(client, slot))
				pm_notifier_wake(client);
			return true;
		}
		why = has_own_pages ? ", and no memory for a copy of its pages" : ", which shares its pages with others";
	}
	explain(client, slot, why);
	pm_signal_terminate(fault);
	return true;
}

static bool on_forked(const pm_fault *fault) {
	say_text(
			"plasmid: a forked process used a view of an object that its parent had read. Views end with a fork: open the "
			"store in the child, and get the object there.\n");
	pm_signal_terminate(fault);
	return true;
}

static void on_fault(const pm_fault *fault) {
	int error = errno;
	pm_mapping seen;
	bool found = fault->kind == PM_FAULT_ACCESS && pm_mapping_find(fault->address, &seen);
	bool done = found && (seen.kind == PM_MAPPING_FORKED ? on_forked(fault) : on_write(&seen, fault));
	/* A fault in the core under the lock means that an index was outside of its table, so the call unwinds. A signal that a process has sent
	 * means nothing of the kind. */
	pm_unwind *unwind = done || fault->sent ? NULL : pm_unwind_find();
	errno = error;
	if (unwind != NULL)
		pm_unwind_from_signal(unwind, true, fault->context);
	if (!done)
		pm_signal_forward(fault);
}

/* ---- a truncated file -------------------------------------------------------------------------- */

/* The mappings of a store are longer than its file, so that it can grow. An access there, with the lock, is like one outside of them. */
static bool is_behind_file(const pm_mapping *seen, uintptr_t address) {
	return seen->kind == PM_MAPPING_FILE && seen->at + (address - seen->address) >= pm_file_length(seen->client);
}

static void on_missing_page(const pm_fault *fault) {
	int error = errno;
	pm_mapping seen;
	bool ours = fault->kind == PM_FAULT_MISSING && pm_mapping_find(fault->address, &seen);
	if (ours && is_behind_file(&seen, fault->address)) {
		on_fault(fault);
		return;
	}
	bool done = ours && pm_truncation_handle_fault(&seen, fault->address);
	pm_unwind *unwind = ours && !done && pm_lock_held_here(seen.client) ? pm_unwind_find() : NULL;
	bool unwinds = unwind != NULL;
	if (ours && !done && !unwinds) {
		say_text("plasmid: ");
		say_text(seen.client->path);
		say_text(" was cut short from outside, and a thread does not let go of its lock: nothing here can go on.\n");
		pm_signal_terminate(fault);
		done = true;
	}
	if (unwinds)
		pm_lock_abandon(seen.client);
	if ((done || unwinds) && pm_load(&seen.client->refused) != 0 && seen.client->notifier_runs)
		pm_notifier_wake(seen.client);
	errno = error;
	if (unwinds)
		pm_unwind_from_signal(unwind, false, fault->context);
	if (!done)
		pm_signal_forward(fault);
}

static void install(void) {
	pm_barrier_prepare();
	pm_signal_install(on_fault, on_missing_page);
}

void pm_fault_handler_install(void) {
	pm_call_once(&once, install);
}
