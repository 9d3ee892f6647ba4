#include "platform/process/random.h"

#include <errno.h>
#include <sys/syscall.h>
#include <unistd.h>

int pm_random(void *bytes, size_t count) {
	unsigned char *at = bytes;
	while (count > 0) {
		/* Use the raw system call, because glibc before 2.25 has no getrandom function. */
		long got = syscall(SYS_getrandom, at, count, 0);
		if (got < 0 && errno == EINTR)
			continue;
		if (got < 0)
			return -1;
		at += got;
		count -= (size_t)got;
	}
	return 0;
}
