/* A forked child does not inherit views: an access terminates it with a message, and no other memory is mapped at their
 * addresses. It can open the store itself. */
#include <signal.h>
#include <sys/mman.h>

#include "segment/lock/lane_lock.h"
#include "support.h"

#define BYTES (1u << 20)

static char name[64];
static plasmid_store *store;
static plasmid_buffer_row view;
static uint32_t handle;

static plasmid_store *open_store(void) {
	plasmid_options options = {.capacity = 8u << 20};
	plasmid_store *opened;
	WELL(plasmid_open(DIRECTORY, name, &options, &opened));
	return opened;
}

static plasmid_buffer_row lease(plasmid_store *in) {
	plasmid_exchange *exchange = plasmid_exchange_of(in);
	exchange->name[0] = 'x';
	WELL(plasmid_find(in, 1));
	WELL(plasmid_lease(in, REF(exchange->ref)));
	return *(const plasmid_buffer_row *)(uintptr_t)exchange->rows;
}

static int first_byte(const plasmid_buffer_row *row) {
	return *(const volatile uint8_t *)(uintptr_t)row->address;
}

static void put(void) {
	uint8_t *data = malloc(BYTES);
	CHECK(data != NULL);
	memset(data, 7, BYTES);
	plasmid_span span = {.address = (uintptr_t)data, .bytes = BYTES};
	plasmid_item item = {.inband = (uintptr_t)data,
	                     .inband_bytes = 8,
	                     .buffers = (uintptr_t)&span,
	                     .buffer_count = 1,
	                     .name = (uintptr_t) "x",
	                     .name_bytes = 1};
	WELL(plasmid_put_many(store, &item, 1));
	handle = item.token;
	free(data);
}

static void reads_the_view(void) {
	first_byte(&view);
}

static void allocates_much(void) {
	for (int i = 0; i < 64; i++) {
		uintptr_t at = (uintptr_t)mmap(NULL, BYTES, PROT_READ | PROT_WRITE, MAP_PRIVATE | MAP_ANONYMOUS, -1, 0);
		CHECK(at + BYTES <= view.address || at >= view.address + BYTES);
	}
	_exit(0);
}

static void opens_the_store(void) {
	plasmid_stats stats;
	CHECK(plasmid_stats_of(store, &stats) == PLASMID_E_FORKED);
	plasmid_store *own = open_store();
	plasmid_buffer_row again = lease(own);
	CHECK(first_byte(&again) == 7 && again.address != view.address);
	plasmid_release(NULL, (void *)(uintptr_t)view.context); /* like a garbage collector that is unaware of the fork */
	plasmid_release(NULL, (void *)(uintptr_t)again.context);
	WELL(plasmid_close(own));
	_exit(0);
}

/* As if the parent had been using its lane. */
static void drops_a_handle(void) {
	pm_note_contention(store->client);
	WELL(plasmid_forget(store, handle));
	_exit(0);
}

/* Returns the exit status of the child, and its standard error. */
static int in_child(void (*what)(void), char *said, size_t size) {
	int status, ends[2];
	CHECK(pipe(ends) == 0);
	pid_t child = fork();
	if (child == 0) {
		dup2(ends[1], STDERR_FILENO);
		what();
		_exit(99);
	}
	close(ends[1]);
	size_t length = 0;
	for (ssize_t some; (some = read(ends[0], said + length, size - 1 - length)) > 0;)
		length += (size_t)some;
	said[length] = 0;
	close(ends[0]);
	CHECK(waitpid(child, &status, 0) == child);
	return status;
}

int main(void) {
#if defined(__SANITIZE_THREAD__) || defined(__SANITIZE_ADDRESS__)
	printf("the sanitizers handle the fault of the child, or hang in its threads\n");
	return 0;
#endif
	char said[4096];
	snprintf(name, sizeof name, "%s", fresh_name());
	store = open_store();
	put();
	view = lease(store);
	CHECK(first_byte(&view) == 7);
	int status = in_child(reads_the_view, said, sizeof said);
	CHECK(WIFSIGNALED(status) && WTERMSIG(status) == SIGSEGV && strstr(said, "forked process") != NULL);
	CHECK(in_child(allocates_much, said, sizeof said) == 0);
	CHECK(in_child(drops_a_handle, said, sizeof said) == 0);
	status = in_child(opens_the_store, said, sizeof said);
	if (status != 0)
		fprintf(stderr, "%s", said);
	CHECK(status == 0);
	CHECK(first_byte(&view) == 7);
	plasmid_release(NULL, (void *)(uintptr_t)view.context);
	WELL(plasmid_close(store));
	WELL(plasmid_destroy(DIRECTORY, name));
	return 0;
}
