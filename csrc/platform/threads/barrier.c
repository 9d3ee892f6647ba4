#include "platform/threads/barrier.h"

#include <linux/membarrier.h>
#include <sys/syscall.h>
#include <time.h>
#include <unistd.h>

void pm_barrier_everywhere(void) {
	const struct timespec delay = {.tv_nsec = 50000000};
	/* Registering waits 10 to 20 ms for the kernel. Few processes ever get here, so it is not done at start-up. */
	syscall(SYS_membarrier, MEMBARRIER_CMD_REGISTER_PRIVATE_EXPEDITED, 0, 0);
	/* If membarrier is unavailable, sleep for 50 ms instead. By then every CPU has flushed its pending writes. */
	if (syscall(SYS_membarrier, MEMBARRIER_CMD_PRIVATE_EXPEDITED, 0, 0) != 0)
		nanosleep(&delay, NULL);
}
