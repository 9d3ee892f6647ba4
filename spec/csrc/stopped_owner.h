/* stopped_owner.h - a child that holds the lock until its parent sends SIGCONT, however slow either of them is. */
#ifndef SPEC_STOPPED_OWNER_H
#define SPEC_STOPPED_OWNER_H

#include <signal.h>
#include <sys/prctl.h>

#include "support.h"

#include "segment/client/client.h"
#include "segment/lock/lock.h"

static inline void stop_with_the_lock(plasmid_store *store) {
	prctl(PR_SET_PDEATHSIG, SIGKILL); /* a stopped process would outlive a failing test */
	WELL(pm_lock(store->client));
	raise(SIGSTOP);
	pm_unlock(store->client);
}

static inline void await_stop(pid_t child) {
	int status;
	CHECK(waitpid(child, &status, WUNTRACED) == child && WIFSTOPPED(status));
}

#endif
