/* puppets.h - child processes that run one function at a time for a parent that has no threads. */
#ifndef SPEC_PUPPETS_H
#define SPEC_PUPPETS_H

#include <signal.h>
#include <sys/prctl.h>
#include <sys/socket.h>

#include "support.h"

typedef int64_t puppet_function(void);

typedef struct puppet {
	pid_t pid;
	int socket;
} puppet;

/* Returns zeroed memory that later children share. */
static inline void *shared_memory(size_t bytes) {
	void *at = mmap(NULL, bytes, PROT_READ | PROT_WRITE, MAP_SHARED | MAP_ANONYMOUS, -1, 0);
	CHECK(at != MAP_FAILED);
	return at;
}

static inline puppet puppet_start(void) {
	int ends[2];
	CHECK(socketpair(AF_UNIX, SOCK_SEQPACKET, 0, ends) == 0);
	pid_t pid = fork();
	CHECK(pid >= 0);
	close(ends[pid == 0 ? 0 : 1]);
	if (pid != 0)
		return (puppet){pid, ends[0]};
	CHECK(prctl(PR_SET_PDEATHSIG, SIGKILL) == 0);
	for (puppet_function *function; read(ends[1], &function, sizeof function) == sizeof function;) {
		int64_t result = function();
		CHECK(write(ends[1], &result, sizeof result) == sizeof result);
	}
	_exit(1);
}

static inline void puppet_begin(puppet child, puppet_function *function) {
	CHECK(write(child.socket, &function, sizeof function) == sizeof function);
}

static inline int64_t puppet_result(puppet child) {
	int64_t result;
	CHECK(read(child.socket, &result, sizeof result) == sizeof result);
	return result;
}

static inline int64_t puppet_call(puppet child, puppet_function *function) {
	puppet_begin(child, function);
	return puppet_result(child);
}

/* Waits until the child is gone, and returns its status. */
static inline int puppet_join(puppet child) {
	int status;
	CHECK(waitpid(child.pid, &status, 0) == child.pid);
	close(child.socket);
	return status;
}

static inline void puppet_kill(puppet child) {
	kill(child.pid, SIGKILL);
	puppet_join(child);
}

#endif
