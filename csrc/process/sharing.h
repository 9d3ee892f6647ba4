/* sharing.h - keeps releases with different sharing numbers (PM_SHARING) out of each other's stores.
 *
 * A store with a lower number is *taken over* once nobody has it open. That is one write of two bytes, so a crash leaves
 * the store with either number. A store with a higher number is refused, because that release may have stored what this
 * one would misread. Releases up to 0.8 have the number 0, and take any other for a later layout.
 *
 * A process may have read the old number just before it changed. The file lease of pm_sharing_exclude rules that out.
 * Without leases, the *gate* does: the bytes on which releases up to 0.8 lock their client slots. Every later client
 * holds a shared lock on all of them, and reads the number again once it has that. */
#ifndef PM_PROCESS_SHARING_H
#define PM_PROCESS_SHARING_H

#include "segment/client/client.h"

/* What a refusal says about the other side. */
typedef struct pm_other_release {
	char name[32];           /* such as "0.8 or earlier" */
	bool is_later;           /* than this release */
	bool is_open;            /* some process has the store open */
	plasmid_process process; /* one that has; the pid is 0 if unknown */
} pm_other_release;

/* Returns the VERSION error for a store that belongs to `other`. */
int32_t pm_sharing_refuse(const char *path, const pm_other_release *other);

/* Likewise, for the store in `fd`, which has the current layout and this validated superblock. Changes nothing. */
int32_t pm_sharing_refuse_store(int fd, const char *path, const pm_superblock *super);

/* Keeps all other processes out of the store until pm_sharing_admit. `fd` must be this process's only descriptor for the
 * file. Returns false if a client is attached, or if a process keeps the file open for the whole timeout. */
bool pm_sharing_exclude(int fd, uint64_t timeout_ns);
void pm_sharing_admit(int fd);

/* Gives a store of the current layout this release's number, if it has a lower one. The caller holds the directory lock,
 * and must reopen the file afterwards. Errors: VERSION if it is in use; BAD_SEGMENT, PLATFORM, SYSTEM. */
int32_t pm_sharing_take_over(int fd, const char *path, uint64_t timeout_ns);

/* Takes the client's lock on the gate, which pm_lock_file_drop releases. Errors: VERSION, SYSTEM; DESTROYED if the store
 * was destroyed or taken over since it was opened, so that the caller must open it again. */
int32_t pm_sharing_enter(pm_client *client);

#endif
