/* bytelock.h - byte-range file locks, which the kernel releases when their owner dies.
 *
 * These are open file description (OFD) locks. They belong to the description rather than the process, so closing
 * another descriptor for the file does not release them, and two descriptions in one process exclude each other. A lock
 * is released when the last reference to its description is closed. */
#ifndef PM_PLATFORM_BYTELOCK_H
#define PM_PLATFORM_BYTELOCK_H

#include "platform/platform.h"

/* Acquires an exclusive lock. Returns 0, or -1 with errno: EAGAIN if another description holds the lock. */
int pm_bytelock_take(int fd, uint64_t byte);
void pm_bytelock_drop(int fd, uint64_t byte);

/* Acquires a shared lock. */
int pm_bytelock_share(int fd, uint64_t byte);

/* These acquire and release an exclusive lock on `count` consecutive bytes, each in one atomic operation. */
int pm_bytelock_take_all(int fd, uint64_t byte, uint32_t count);
void pm_bytelock_drop_all(int fd, uint64_t byte, uint32_t count);

/* Acquires a shared lock on `count` consecutive bytes, which pm_bytelock_drop_all releases. */
int pm_bytelock_share_all(int fd, uint64_t byte, uint32_t count);

/* Returns 1 if another description holds a lock on any of the `count` bytes, 0 if not, or -1 with errno. */
int pm_bytelock_held(int fd, uint64_t byte, uint32_t count);

/* Returns a mapping that keeps the locks of `fd` alive until pm_bytelock_release or process exit, even if other code
 * closes the descriptor. A forked child does not inherit it. */
void *pm_bytelock_keep(int fd);
void pm_bytelock_release(void *mapping);

#endif
