/* The first system call of an operation on disk fails, then the second, and so on until none fails. Each runs with each possible error. The
 * operations are spills, restores, compactions and all calls on oversize objects. After every failure, the error has a code and a message, the
 * checker finds no fault, and every object is complete. A retry succeeds, and no descriptor, mapping or file is left. */
#include "injector.h"
#include "leftovers.h"
#include "spilling.h"

#define MAX_CALLS 400u
#define OBJECTS 24u
#define WORDS 2000u
#define LARGE_WORDS (CAPACITY / 4 + 1000)

static spilling s;
static plasmid_store *store;
static plasmid_ref refs[OBJECTS], large;
static bool there[OBJECTS], large_there;
static uint32_t failures, survived, *words;

/* ---- operations ------------------------------------------------------------------------------------ */

static void nothing(void) {}

static void spill_all(void) {
	WELL(plasmid_drain(store));
	while (plasmid_spill(store, CAPACITY) > 0) {
	}
}

static int32_t do_spill(void) {
	return plasmid_spill(store, CAPACITY);
}

static int32_t do_restore(void) {
	return plasmid_restore(store, REF(refs[7]), 1000);
}

static int32_t do_lease_private(void) {
	int32_t r = plasmid_lease_private(store, REF(refs[7]));
	if (r >= 0)
		check_leased(store, 7, WORDS);
	return r;
}

/* Puts all objects again, so that none has a copy on disk. */
static void begin_unwritten(void) {
	for (uint32_t i = 0; i < OBJECTS; i++) {
		if (there[i])
			WELL(plasmid_free(store, REF(refs[i])));
		refs[i] = put_number(store, i, WORDS, i % 2, NULL, 0);
		there[i] = true;
	}
}

/* Most objects on disk are dead, so a compaction rewrites the rest. */
static void begin_half_dead(void) {
	begin_unwritten();
	spill_all();
	/* It would count as alive, and the rest as little. */
	if (large_there)
		WELL(plasmid_free(store, REF(large)));
	large_there = false;
	for (uint32_t i = 0; i < OBJECTS; i++) {
		there[i] = i % 3 == 0;
		if (!there[i])
			WELL(plasmid_free(store, REF(refs[i])));
	}
}

static int32_t do_compact(void) {
	return plasmid_compact(store);
}

static plasmid_item large_item(plasmid_span *span, const uint32_t *from) {
	*span = (plasmid_span){.address = (uint64_t)(uintptr_t)from, .bytes = LARGE_WORDS * 4u};
	return (plasmid_item){.buffers = (uint64_t)(uintptr_t)span, .buffer_count = 1};
}

static int32_t do_put_large(void) {
	plasmid_span span;
	plasmid_item item = large_item(&span, words);
	int32_t r = plasmid_put_many(store, &item, 1);
	if (r == 0)
		WELL(plasmid_forget(store, item.token));
	return r;
}

static int32_t do_draft_large(void) {
	plasmid_span span;
	plasmid_item item = large_item(&span, NULL);
	int32_t draft = plasmid_create(store, &item);
	if (draft < 0)
		return draft;
	memset((void *)(uintptr_t)item.room, 1, span.bytes);
	int32_t token = plasmid_seal(store, (uint32_t)draft);
	if (token < 0)
		WELL(plasmid_abort(store, (uint32_t)draft));
	else
		WELL(plasmid_forget(store, (uint32_t)token));
	plasmid_release(NULL, (void *)(uintptr_t)item.context);
	return token < 0 ? token : 0;
}

static int32_t do_lease_large(void) {
	int32_t r = plasmid_lease(store, REF(large));
	if (r < 0)
		return r;
	const plasmid_buffer_row *row = (const plasmid_buffer_row *)(uintptr_t)plasmid_exchange_of(store)->rows;
	CHECK(((const uint32_t *)(uintptr_t)row->address)[LARGE_WORDS - 1] == words[LARGE_WORDS - 1]);
	plasmid_release(NULL, (void *)(uintptr_t)row->context);
	return 0;
}

static int32_t do_order(void) {
	int32_t order = plasmid_restore_begin(store, REF(refs[5]));
	if (order <= 0)
		return order < 0 ? order : PLASMID_E_STORE_FULL;
	int32_t r;
	while ((r = plasmid_restore_poll(store, (uint32_t)order)) == 1)
		wait_ms(1);
	WELL(plasmid_restore_end(store, (uint32_t)order));
	return r;
}

static int32_t do_open_again(void) {
	plasmid_store *other;
	int32_t r = plasmid_open(DIRECTORY, s.name, &s.options, &other);
	if (r == 0)
		WELL(plasmid_close(other));
	return r;
}

static const struct {
	const char *what;
	void (*prepare)(void);
	int32_t (*operation)(void);
} OPERATIONS[] = {{"spill", begin_unwritten, do_spill},
                  {"restore", spill_all, do_restore},
                  {"lease, private", spill_all, do_lease_private},
                  {"tidy", begin_half_dead, do_compact},
                  {"put, larger than the store", nothing, do_put_large},
                  {"draft, larger than the store", nothing, do_draft_large},
                  {"lease, larger than the store", nothing, do_lease_large},
                  {"order", spill_all, do_order},
                  {"open", nothing, do_open_again}};

static const int ERRORS[] = {ENOSPC, ENOMEM, EMFILE, EINTR, EIO};

/* ---- leftovers ------------------------------------------------------------------------------------- */

static void initialize(void) {
	spilling_begin(&s, 1);
	store = spilling_open(&s);
	memset(there, 0, sizeof there);
	begin_unwritten();
	plasmid_span span;
	plasmid_item item = large_item(&span, words);
	item.flags = PLASMID_ITEM_PIN;
	WELL(plasmid_put_many(store, &item, 1));
	WELL(plasmid_forget(store, item.token));
	large = item.ref;
	large_there = true;
}

/* Waits until the I/O thread has removed and compacted the files. */
static void until_files_agree(void) {
	for (uint32_t turn = 0; turn < 1000; turn++) {
		WELL(plasmid_drain(store));
		WELL(plasmid_compact(store));
		if (spilling_files(&s, NULL) == (int)stats_of(store).spill_files)
			return;
		wait_ms(5);
	}
	CHECK(!"files of which the store knows nothing");
}

/* The I/O thread may be compacting, with files of its own open. What a failed call has leaked never goes away. */
static void until_released(uint32_t files, uint32_t maps) {
	for (uint32_t turn = 0; entries_in("/proc/self/fd", "") > files || mappings_of(s.folders[0]) > maps; turn++) {
		CHECK(turn < 1000);
		wait_ms(5);
	}
}

static void examine(void) {
	WELL(plasmid_check(store));
	if (large_there)
		WELL(do_lease_large());
	for (uint32_t i = 0; i < OBJECTS; i++)
		if (there[i])
			check_number(store, refs[i], i, WORDS);
	until_files_agree();
	WELL(plasmid_check(store));
	CHECK(stats_of(store).quarantined_total == 0);
}

/* Repeats an operation until no call fails. An operation may succeed in spite of a failed call. */
static void fail_each_call_of(size_t k, int error) {
	uint32_t nth = 1;
	for (;; nth++) {
		CHECK(nth < MAX_CALLS);
		OPERATIONS[k].prepare();
		uint32_t files = entries_in("/proc/self/fd", ""), maps = mappings_of(s.folders[0]);
		arm(nth, error);
		int32_t r = OPERATIONS[k].operation();
		if (!disarm()) {
			WELL(r);
			break;
		}
		failures++;
		survived += r >= 0;
		if (r < 0)
			CHECK(plasmid_error_name(r) != NULL && plasmid_detail()[0] != 0);
		WELL(plasmid_drain(store));
		until_released(files, maps);
		examine();
		WELL(OPERATIONS[k].operation());
	}
	if (getenv("PLASMID_TEST_SAY") != NULL)
		printf("%s, %s: %u calls\n", OPERATIONS[k].what, strerror(error), nth - 1);
}

int main(void) {
#ifdef PLASMID_DEBUG_CHECK
	printf("the checker that follows each call would fail, too: in the other builds\n");
	return 0;
#endif
	words = malloc(LARGE_WORDS * 4u);
	for (uint32_t i = 0; i < LARGE_WORDS; i++)
		words[i] = i * 7;
	for (size_t i = 0; i < sizeof ERRORS / sizeof ERRORS[0]; i++)
		for (size_t k = 0; k < sizeof OPERATIONS / sizeof OPERATIONS[0]; k++) {
			initialize();
			fail_each_call_of(k, ERRORS[i]);
			WELL(plasmid_close(store));
			spilling_end(&s);
		}
	free(words);
	printf("%u calls failed; %u of the operations bore it\n", failures, survived);
	CHECK(failures > 100);
	return 0;
}
