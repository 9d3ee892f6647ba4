/* injector.h - lets the Nth call into the system or the allocator fail with a given error.
 *
 * The linker replaces functions of the C library by these (--wrap, see CMakeLists.txt). Each counts its calls, and the Nth one fails without
 * any effect. Only calls of the thread that armed the injector count, because the notifier thread makes calls at any time. */
#ifndef SPEC_INJECTOR_H
#define SPEC_INJECTOR_H

#include <errno.h>
#include <fcntl.h>
#include <pthread.h>
#include <stdbool.h>
#include <sys/file.h>
#include <sys/mman.h>
#include <sys/random.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <sys/uio.h>
#include <unistd.h>

#include "support.h"

static __thread uint32_t armed; /* calls until the one that fails; 0: none does */
static __thread int injected;   /* its error */
static __thread bool failed;    /* the injected failure has occurred */

static bool must_fail(void) {
	if (armed == 0 || --armed != 0)
		return false;
	failed = true;
	errno = injected;
	return true;
}

/* Makes the nth call from now fail, once. */
static inline void arm(uint32_t nth, int error) {
	armed = nth;
	injected = error;
	failed = false;
}

/* Stops injecting. Returns whether a call failed. */
static inline bool disarm(void) {
	armed = 0;
	return failed;
}

#define WRAP(type, name, parameters, arguments, failure) \
	type __real_##name parameters;                         \
	type __wrap_##name parameters;                         \
	type __wrap_##name parameters { return must_fail() ? (failure) : __real_##name arguments; }

WRAP(int, ftruncate, (int fd, off_t bytes), (fd, bytes), -1)
WRAP(int, fallocate, (int fd, int mode, off_t at, off_t bytes), (fd, mode, at, bytes), -1)
WRAP(void *, mmap, (void *at, size_t bytes, int protection, int flags, int fd, off_t from),
     (at, bytes, protection, flags, fd, from), MAP_FAILED)
WRAP(int, fstat, (int fd, struct stat *info), (fd, info), -1)
WRAP(int, fstatvfs, (int fd, struct statvfs *info), (fd, info), -1)
WRAP(int, fchmod, (int fd, mode_t mode), (fd, mode), -1)
WRAP(int, mkdir, (const char *path, mode_t mode), (path, mode), -1)
WRAP(int, linkat, (int a, const char *from, int b, const char *to, int flags), (a, from, b, to, flags), -1)
WRAP(int, rename, (const char *from, const char *to), (from, to), -1)
WRAP(int, flock, (int fd, int operation), (fd, operation), -1)
WRAP(ssize_t, pread, (int fd, void *to, size_t bytes, off_t at), (fd, to, bytes, at), -1)
WRAP(ssize_t, pwrite, (int fd, const void *from, size_t bytes, off_t at), (fd, from, bytes, at), -1)
WRAP(ssize_t, pwritev, (int fd, const struct iovec *from, int count, off_t at), (fd, from, count, at), -1)
WRAP(int, pm_random, (void *to, size_t bytes), (to, bytes), -1)
WRAP(int, socket, (int domain, int type, int protocol), (domain, type, protocol), -1)
WRAP(int, bind, (int fd, const struct sockaddr *to, socklen_t bytes), (fd, to, bytes), -1)
WRAP(int, setsockopt, (int fd, int level, int name, const void *value, socklen_t bytes),
     (fd, level, name, value, bytes), -1)
WRAP(int, pthread_create, (pthread_t * thread, const pthread_attr_t *how, void *(*what)(void *), void *argument),
     (thread, how, what, argument), injected)
WRAP(void *, malloc, (size_t bytes), (bytes), NULL)
WRAP(void *, calloc, (size_t count, size_t bytes), (count, bytes), NULL)
WRAP(void *, aligned_alloc, (size_t align, size_t bytes), (align, bytes), NULL)

int __real_open(const char *path, int flags, mode_t mode);
int __wrap_open(const char *path, int flags, mode_t mode);
int __wrap_open(const char *path, int flags, mode_t mode) {
	return must_fail() ? -1 : __real_open(path, flags, mode);
}

int __real_openat(int folder, const char *path, int flags, mode_t mode);
int __wrap_openat(int folder, const char *path, int flags, mode_t mode);
int __wrap_openat(int folder, const char *path, int flags, mode_t mode) {
	return must_fail() ? -1 : __real_openat(folder, path, flags, mode);
}

/* A failed check of a lock byte counts as "locked". The test covers it, although the real call may never fail. */
int __real_fcntl(int fd, int command, void *argument);
int __wrap_fcntl(int fd, int command, void *argument);
int __wrap_fcntl(int fd, int command, void *argument) {
	return must_fail() ? -1 : __real_fcntl(fd, command, argument);
}

#endif
