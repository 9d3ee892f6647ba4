#include "process/sharing.h"

#include <errno.h>
#include <stdio.h>

#include "base/error.h"
#include "platform/cpu/atomic.h"
#include "platform/files/bytelock.h"
#include "platform/files/file.h"
#include "platform/process/process.h"
#include "platform/time/clock.h"
#include "process/segment_plan.h"

#define PAUSE_NS 1000000u
#define MAX_WAIT_NS 1000000000ull /* for a process that has the file open, or the gate locked, but is no client */
#define UNNUMBERED "0.8 or earlier"

PLASMID_API int32_t plasmid_version(void) {
	return PLASMID_VERSION;
}

static uint64_t deadline_after(uint64_t timeout_ns) {
	return pm_monotonic_ns() + (timeout_ns < MAX_WAIT_NS ? timeout_ns : MAX_WAIT_NS);
}

/* ---- refusing ----------------------------------------------------------------------------------- */

static void format_release(uint32_t release, char *text, size_t size) {
	if (release == 0)
		snprintf(text, size, "of an unknown release");
	else
		snprintf(text, size, "%u.%u.%u", release / 1000000u, release / 1000u % 1000u, release % 1000u);
}

static const char *advice_for(const pm_other_release *other) {
	if (other->is_later)
		return "Upgrade this process, or give it another directory";
	if (other->is_open)
		return "Use that release, or stop all its processes: this one can then take the store over, with all its objects";
	return "Looking does not take a store over, because that locks the other release out. Use that release, or take the "
				 "store over: open it without `convert: false`, serve it, or run a command that changes it";
}

int32_t pm_sharing_refuse(const char *path, const pm_other_release *other) {
	char own[32], who[80] = "belongs to";
	format_release(PLASMID_VERSION, own, sizeof own);
	if (other->process.pid != 0)
		snprintf(who, sizeof who, "is open in process %u%s, which runs", other->process.pid, pm_pid_suffix(other->process));
	else if (other->is_open)
		snprintf(who, sizeof who, "is open in some process, and belongs to");
	return pm_fail(PLASMID_E_VERSION,
	               "%.200s %s plasmid-store %s. This process runs %s, and they cannot share a store. %s", path, who,
	               other->name, own, advice_for(other));
}

/* Reads the record of any client whose slot is locked, among the slots that start at byte `slots_at`. */
static bool find_client(int fd, const pm_plan *plan, uint64_t slots_at, pm_client_record *record) {
	for (uint32_t i = 0; i < plan->max_clients; i++)
		if (pm_bytelock_held(fd, slots_at + i, 1) == 1 &&
		    pm_file_read(fd, record, sizeof *record, plan->clients_at + i * sizeof *record) == 0 &&
		    record->state != PM_CLIENT_FREE)
			return true;
	return false;
}

/* `release` is that of the last client. Both numbers are 0 for 0.8 and earlier. */
static int32_t refuse(int fd, const char *path, const pm_plan *plan, uint32_t sharing, uint32_t release, bool is_open) {
	pm_other_release other = {.name = UNNUMBERED, .is_later = sharing > PM_SHARING, .is_open = is_open};
	pm_client_record record;
	const bool is_found = is_open && find_client(fd, plan, sharing == 0 ? PM_GATE_AT : PM_LOCK_BYTES_AT, &record);
	if (is_found) {
		pm_process self;
		pm_process_self(&self);
		other.process = (plasmid_process){record.pid, record.pid_namespace == self.space ? 0 : record.pid_namespace};
	}
	if (sharing != 0)
		format_release(is_found ? record.release : release, other.name, sizeof other.name);
	return pm_sharing_refuse(path, &other);
}

int32_t pm_sharing_refuse_store(int fd, const char *path, const pm_superblock *super) {
	const bool is_open = pm_bytelock_held(fd, PM_GATE_AT, PM_ALL_LOCK_BYTES) == 1;
	return refuse(fd, path, &super->plan, super->plan.sharing, super->release, is_open);
}

/* ---- taking over -------------------------------------------------------------------------------- */

/* The lease comes first. A process that opens the file then waits, whereas it would fail to find a free slot. */
bool pm_sharing_exclude(int fd, uint64_t timeout_ns) {
	const uint64_t deadline = deadline_after(timeout_ns);
	while (pm_bytelock_held(fd, PM_GATE_AT, PM_ALL_LOCK_BYTES) != 1) {
		if (pm_file_begin_exclusive(fd) == 0 || errno != EAGAIN) {
			if (pm_bytelock_take_all(fd, PM_GATE_AT, PM_ALL_LOCK_BYTES) == 0)
				return true;
			pm_file_end_exclusive(fd);
		}
		if (pm_monotonic_ns() > deadline)
			break;
		pm_sleep_ns(PAUSE_NS);
	}
	return false;
}

void pm_sharing_admit(int fd) {
	pm_bytelock_drop_all(fd, PM_GATE_AT, PM_ALL_LOCK_BYTES);
	pm_file_end_exclusive(fd);
}

int32_t pm_sharing_take_over(int fd, const char *path, uint64_t timeout_ns) {
	const uint16_t sharing = PM_SHARING;
	pm_superblock super;
	/* The directory lock keeps the number from rising after this read. */
	int32_t r = pm_superblock_read(fd, &super);
	if (r != 0 || super.plan.sharing >= PM_SHARING)
		return r == PLASMID_E_VERSION ? 0 : r; /* the next attempt converts or refuses another layout */
	if (!pm_sharing_exclude(fd, timeout_ns))
		return refuse(fd, path, &super.plan, super.plan.sharing, super.release, true);
	if (pm_file_write(fd, &sharing, sizeof sharing, offsetof(pm_plan, sharing)) != 0)
		r = pm_fail_errno("writing the store's sharing number");
	pm_sharing_admit(fd);
	return r;
}

/* ---- attaching ---------------------------------------------------------------------------------- */

int32_t pm_sharing_enter(pm_client *client) {
	const pm_superblock *super = client->super;
	const uint64_t deadline = deadline_after(client->lock_timeout_ns);
	/* A takeover and pm_segment_destroy_if_unused lock the gate briefly. Only a client of 0.8 or earlier stays. */
	while (pm_bytelock_share_all(client->file.lock_fd, PM_GATE_AT, PM_MAX_CLIENTS) != 0) {
		if (errno != EAGAIN && errno != EACCES)
			return pm_fail_errno("locking a client slot");
		if (pm_load(&super->destroyed) == PM_DESTROYED)
			return pm_fail(PLASMID_E_DESTROYED, "the store was destroyed while it was being opened");
		if (pm_monotonic_ns() > deadline)
			return refuse(client->file.lock_fd, client->file.path, &client->plan, 0, 0, true);
		pm_sleep_ns(PAUSE_NS);
	}
	if (pm_load(&super->plan.sharing) != PM_SHARING)
		return pm_fail(PLASMID_E_DESTROYED, "another release took the store over while it was being opened");
	return 0;
}
