/* absent.c - stubs for what WebAssembly lacks: threads, signals, other processes and networking. */
#include <stdlib.h>
#include <string.h>

#include "platform/files/file.h"
#include "platform/threads/barrier.h"
#include "platform/memory/copy.h"
#include "platform/sockets/datagram.h"
#include "platform/threads/parallel.h"
#include "platform/process/process.h"
#include "platform/cpu/processor.h"
#include "platform/process/random.h"
#include "platform/process/signal.h"
#include "platform/sockets/socket.h"
#include "platform/wasm/host.h"

static int unsupported(void) {
	errno = ENOTSUP;
	return -1;
}

void pm_barrier_everywhere(void) {}

void pm_copy_nontemporal(uint8_t *to, const uint8_t *from, uint64_t bytes) {
	memcpy(to, from, bytes);
}

void pm_copy_large(uint8_t *to, const uint8_t *from, uint64_t bytes) {
	memcpy(to, from, bytes);
}

void pm_parallel(uint64_t from, uint64_t to, uint64_t slice_bytes, pm_slice_work *work, void *context) {
	for (uint64_t bytes; from < to; from += bytes) {
		bytes = slice_bytes - from % slice_bytes;
		work(context, from, bytes < to - from ? bytes : to - from, true);
	}
}

void pm_parallel_set_threads(uint32_t threads) {
	(void)threads;
}

uint32_t pm_processor_count(void) {
	return 1;
}

bool pm_has_avx2(void) {
	return false;
}

int pm_random(void *bytes, size_t count) {
	host_random(bytes, count);
	return 0;
}

int pm_datagram_send(const char *path, const char *text) {
	(void)path, (void)text;
	return unsupported();
}

/* ---- processes ----------------------------------------------------------------------------------------- */

uint32_t pm_user_id(void) {
	return 0; /* the in-memory file system (platform/wasm/file.c) reports user 0 as every file's owner */
}

void pm_stderr_write(const char *text, size_t bytes) {
	host_say(text, bytes);
}

void pm_process_kill(void) {
	abort();
}

void pm_process_stop(void) {}

void pm_process_die_with_parent(uint32_t parent) {
	(void)parent;
}

void pm_process_at_fork(void (*before)(void), void (*parent)(void), void (*child)(void)) {
	(void)before, (void)parent, (void)child;
}

void pm_process_at_exit(void (*callback)(void)) {
	(void)callback;
}

void pm_process_self(pm_process *process) {
	*process = (pm_process){.started = 1, .pid = host_pid()};
}

/* No store outlives this process. */
uint64_t pm_boot_id(void) {
	return 1;
}

bool pm_process_is_stopped(const pm_process *process) {
	(void)process;
	return false;
}

bool pm_process_maps(const pm_process *process, pm_file_id file) {
	(void)process, (void)file;
	return false;
}

/* ---- faults ---------------------------------------------------------------------------------------------- */

void pm_signal_install(pm_fault_handler *on_access, pm_fault_handler *on_missing) {
	(void)on_access, (void)on_missing;
}

void pm_signal_reinstall(void) {}

void pm_signal_forward(const pm_fault *fault) {
	(void)fault;
}

void pm_signal_terminate(const pm_fault *fault) {
	(void)fault;
}

void pm_signal_leave(const void *context) {
	(void)context;
}

/* ---- connections ------------------------------------------------------------------------------------------- */

bool pm_address_parse(const char *host, uint16_t port, pm_address *address) {
	(void)host, (void)port, (void)address;
	return false;
}

uint32_t pm_address_resolve(const char *host, uint16_t port, pm_address *addresses, uint32_t limit) {
	(void)host, (void)port, (void)addresses, (void)limit;
	return 0;
}

int pm_socket_find(const pm_address *peer, uint16_t own_port) {
	(void)peer, (void)own_port;
	return unsupported();
}

int pm_socket_connect(const pm_address *address) {
	(void)address;
	return unsupported();
}

int pm_socket_finish_connect(int socket, uint32_t timeout_ms) {
	(void)socket, (void)timeout_ms;
	return unsupported();
}

int pm_socket_set_timeout(int socket, uint32_t timeout_ms) {
	(void)socket, (void)timeout_ms;
	return unsupported();
}

void pm_socket_set_low_water(int socket, uint32_t bytes) {
	(void)socket, (void)bytes;
}

int pm_socket_send(int socket, const void *bytes, uint64_t count) {
	(void)socket, (void)bytes, (void)count;
	return unsupported();
}

int pm_socket_send_more(int socket, const void *bytes, uint64_t count, bool more, uint32_t idle_ms) {
	(void)socket, (void)bytes, (void)count, (void)more, (void)idle_ms;
	return unsupported();
}

int pm_file_in_memory(const char *name) {
	(void)name;
	return unsupported();
}

int pm_socket_pair(int32_t ends[2]) {
	(void)ends;
	return unsupported();
}

pm_page_pipe pm_page_pipe_open(void) {
	return PM_NO_PAGE_PIPE;
}

void pm_page_pipe_close(pm_page_pipe *pipe) {
	(void)pipe;
}

int pm_socket_splice(int socket, pm_page_pipe *pipe, const void *bytes, uint64_t count, uint32_t idle_ms) {
	(void)pipe;
	return pm_socket_send_more(socket, bytes, count, true, idle_ms);
}

int64_t pm_socket_receive(int socket, void *bytes, uint64_t count, void *extra, uint64_t extra_bytes) {
	(void)socket, (void)bytes, (void)count, (void)extra, (void)extra_bytes;
	return unsupported();
}

bool pm_socket_is_idle(int socket) {
	(void)socket;
	return false;
}

void pm_socket_interrupt(int socket) {
	(void)socket;
}
