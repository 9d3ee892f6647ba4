#include "process/fault_handler.h"

#include <errno.h>
#include <stdint.h>
#include <string.h>

#include "segment/client/client.h"
#include "recovery/truncation.h"
#include "segment/wait/waiters.h"
#include "object/table/name_index.h"
#include "segment/lock/lock.h"
#include "platform/cpu/atomic.h"
#include "platform/memory/page.h"
#include "platform/process/process.h"
#include "platform/process/signal.h"
#include "segment/settings/capacity.h"
#include "segment/views/copy_on_write.h"
#include "segment/views/mapping_table.h"

static pm_once once = PM_ONCE_INIT;

/* ---- async-signal-safe messages ----------------------------------------------------------------- */

static void print_text(const char *text) {
	pm_stderr_write(text, strlen(text));
}

static void print_id(const uint32_t id[4]) {
	char text[32];
	for (int i = 0; i < 32; i++)
		text[i] = "0123456789abcdef"[id[i / 8] >> (28 - 4 * (i % 8)) & 15];
	pm_stderr_write(text, sizeof text);
}

static void report_write(const pm_client *client, uint32_t slot, const char *reason) {
	const pm_entry *entry = pm_entry_at(client, slot);
	print_text("plasmid: a write through a read-only view of the object ");
	print_id(entry->id);
	uint32_t name_bytes;
	const uint8_t *name = pm_name_unlocked(client, entry, &name_bytes);
	if (entry->named && name != NULL) {
		print_text(" (\"");
		pm_stderr_write((const char *)name, name_bytes);
		print_text("\")");
	}
	print_text(" in ");
	print_text(client->file.path);
	print_text(reason);
	print_text(". Sealed objects are immutable: copy the data with .slice() and write to the copy.\n");
}

/* ---- a write through a view -------------------------------------------------------------------- */

static bool covers(const pm_client *client, uint32_t slot, uint32_t granule) {
	const pm_entry *entry = pm_entry_at(client, slot);
	uint32_t start = pm_load_relaxed(&entry->start);
	return !pm_oversize(client, entry) && granule >= start && granule - start < pm_load_relaxed(&entry->granules);
}

/* Returns the slot of the object that contains this heap granule, or 0. Searches only the objects that this process has
 * leased, because other objects could move during the search. */
static uint32_t leased_at(const pm_client *client, uint32_t granule) {
	/* Bound the loop by `entries_reserved`, because `entries_used` is briefly 0 while another thread rebuilds the
	 * tables. */
	uint32_t last = pm_load_relaxed(&client->super->entries_reserved);
	for (uint32_t slot = 1; slot <= last && slot <= client->plan.max_objects; slot++)
		if (pm_load_relaxed(&client->held.leases[slot]) != 0 && covers(client, slot, granule))
			return slot;
	return 0;
}

static uint64_t page_in_file(const pm_mapping *mapping, uintptr_t address) {
	return (mapping->at + (address - mapping->address)) & ~(pm_page_bytes() - 1);
}

static uint32_t written_slot(const pm_mapping *mapping, uintptr_t address) {
	uint64_t offset = address - mapping->address;
	return mapping->kind == PM_MAPPING_HEAP ? leased_at(mapping->client, pm_to_granules(mapping->client, offset))
	                                        : mapping->slot;
}

/* Handles a write to a read-only view. Returns true if the instruction can be retried or the process is about to
 * terminate, and false if the write did not go through a view. */
static bool on_write(const pm_mapping *mapping, const pm_fault *fault) {
	pm_client *client = mapping->client;
	if (mapping->kind == PM_MAPPING_FILE || mapping->kind == PM_MAPPING_PEEK || client->held.leases == NULL)
		return false;
	bool disk = mapping->kind >= PM_MAPPING_DISK;
	uint64_t page = page_in_file(mapping, fault->address);
	if (pm_load(&client->refused) != 0)
		return disk ? pm_mapping_copy_on_write(mapping, mapping->slot) == 0
		            : pm_mappings_zero(client, page, page + pm_page_bytes());
	uint32_t slot = written_slot(mapping, fault->address);
	if (slot == 0)
		return false;
	const char *reason = "";
	if (pm_load(&client->views.trap) == 0) {
		bool has_own_pages = disk || pm_mapping_owns_pages(client, slot);
		if (has_own_pages && pm_mapping_copy_on_write(mapping, slot) == 0)
			return true;
		reason = has_own_pages ? ", and no memory for a copy of its pages" : ", which shares its pages with other objects";
	}
	report_write(client, slot, reason);
	pm_signal_terminate(fault);
	return true;
}

static bool on_forked(const pm_fault *fault) {
	print_text(
			"plasmid: a forked process used a view of an object that its parent had read. Views do not survive a fork: "
			"open the store in the child and get the object there.\n");
	pm_signal_terminate(fault);
	return true;
}

static void on_fault(const pm_fault *fault) {
	int error = errno;
	pm_mapping mapping;
	bool found = fault->kind == PM_FAULT_ACCESS && pm_mapping_find(fault->address, &mapping);
	bool done = found && (mapping.kind == PM_MAPPING_FORKED ? on_forked(fault) : on_write(&mapping, fault));
	/* If this thread faulted while holding the lock, a corrupt index must have pointed outside its table. Jump back to
	 * the call that acquired the lock, which reports the damage. A signal that a process sent is not such a fault. */
	pm_unwind *unwind = done || fault->sent ? NULL : pm_unwind_find();
	errno = error;
	if (unwind != NULL)
		pm_unwind_from_signal(unwind, true, fault->context);
	if (!done)
		pm_signal_forward(fault);
}

/* ---- a truncated file -------------------------------------------------------------------------- */

/* Returns whether the address lies beyond the file's expected length. The mapping extends that far to leave room for
 * growth, so a fault there means a bad pointer, not a truncated file. */
static bool is_past_end_of_file(const pm_mapping *mapping, uintptr_t address) {
	return mapping->kind == PM_MAPPING_FILE &&
	       mapping->at + (address - mapping->address) >= pm_file_length(mapping->client);
}

/* The wake-up writes to the file, so it faults as long as another thread is still mapping zeros. The handler of that
 * fault must not begin another wake-up, or the two would call each other until the stack overflows. */
static void wake_if_refused(pm_client *client, uintptr_t address) {
	if (pm_load(&client->refused) != 0 && client->notifier.running &&
	    address != (uintptr_t)&client->records[client->slot].notifier_seq)
		pm_notifier_wake(client);
}

static void on_missing_page(const pm_fault *fault) {
	int error = errno;
	pm_mapping mapping;
	bool ours = fault->kind == PM_FAULT_MISSING && pm_mapping_find(fault->address, &mapping);
	if (ours && is_past_end_of_file(&mapping, fault->address)) {
		on_fault(fault);
		return;
	}
	bool done = ours && pm_truncation_handle_fault(&mapping, fault->address);
	pm_unwind *unwind = ours && !done && pm_lock_held_here(mapping.client) ? pm_unwind_find() : NULL;
	bool unwinds = unwind != NULL;
	if (ours && !done && !unwinds) {
		print_text("plasmid: ");
		print_text(mapping.client->file.path);
		print_text(" was truncated externally, and a thread has not released the store's lock; terminating.\n");
		pm_signal_terminate(fault);
		done = true;
	}
	if (unwinds)
		pm_lock_abandon(mapping.client);
	if (done || unwinds)
		wake_if_refused(mapping.client, fault->address);
	errno = error;
	if (unwinds)
		pm_unwind_from_signal(unwind, false, fault->context);
	if (!done)
		pm_signal_forward(fault);
}

static void install(void) {
	pm_signal_install(on_fault, on_missing_page);
}

void pm_fault_handler_install(void) {
	pm_call_once(&once, install);
}
