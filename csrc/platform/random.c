#include "platform/random.h"

#include <errno.h>
#include <sys/syscall.h>
#include <unistd.h>

int pm_random(void *bytes, size_t count) {
	unsigned char *at = bytes;
	while (count > 0) {
		/* glibc has a getrandom wrapper only since 2.25. */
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
