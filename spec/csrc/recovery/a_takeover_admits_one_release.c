/* A process takes over a store with the sharing number 0. Whichever instruction it dies at, the store opens with all its
 * objects. It never shares the store with another release, although there are no file leases here: the stepper keeps the
 * file open. spec/compat/sharing.spec.ts has the cases with leases, and with the real release 0.8. */
#include "spilling.h"
#include "stepper.h"

#include "platform/files/bytelock.h"
#include "process/attach.h"

#define OBJECTS 6u
/* The stepper compares the heap after every instruction, so only the objects for the disk are large. */
#define WORDS(i) ((i) % 2 == 1 ? 9000u : 100u)

int __wrap_pm_file_begin_exclusive(int fd);
int __wrap_pm_file_begin_exclusive(int fd) {
	(void)fd;
	errno = EINVAL;
	return -1;
}

static void (*before_attach)(void);

int32_t __real_pm_attach(pm_client *client);
int32_t __wrap_pm_attach(pm_client *client);
int32_t __wrap_pm_attach(pm_client *client) {
	void (*hook)(void) = before_attach;
	before_attach = NULL;
	if (hook != NULL)
		hook();
	return __real_pm_attach(client);
}

static spilling s, overflow;
static plasmid_ref refs[OBJECTS];

static pm_plan plan_in_file(void) {
	pm_plan plan;
	const int fd = open(path_of_store(s.name), O_RDONLY);
	CHECK(fd >= 0 && pread(fd, &plan, sizeof plan, 0) == sizeof plan && close(fd) == 0);
	return plan;
}

static void set_sharing(uint16_t sharing) {
	const int fd = open(path_of_store(s.name), O_WRONLY);
	CHECK(fd >= 0 && pwrite(fd, &sharing, sizeof sharing, offsetof(pm_plan, sharing)) == sizeof sharing);
	CHECK(close(fd) == 0);
}

static int32_t try_open(uint32_t flags, plasmid_store **store) {
	return plasmid_open(DIRECTORY, s.name, &(plasmid_options){.flags = PLASMID_OPEN_EXISTING | flags}, store);
}

/* Half of its objects are on disk, unless the layout is the plain one. */
static void create_store(uint32_t layout) {
	plasmid_store *store;
	spilling_begin(&s, 1);
	spilling_begin(&overflow, 1);
	WELL(plasmid_open(DIRECTORY, s.name, &(plasmid_options){.capacity = CAPACITY}, &store));
	if (layout != PM_LAYOUT_VERSION)
		WELL(plasmid_overflow(store, overflow.folders[0], 1u << 20, 0));
	for (uint32_t i = 0; i < OBJECTS; i++) {
		number_flags = layout != PM_LAYOUT_VERSION && i % 2 == 1 ? PLASMID_ITEM_ON_DISK : 0;
		refs[i] = put_number(store, i, WORDS(i), 1, NULL, 0);
	}
	WELL(plasmid_close(store));
	if (layout == PM_VERSION_SPILL_AFTER_OVERFLOW)
		WELL(plasmid_close(spilling_open(&s)));
	set_sharing(0);
	CHECK(plan_in_file().version == layout);
}

static void check_and_destroy(uint32_t layout) {
	plasmid_store *store;
	WELL(try_open(0, &store));
	WELL(plasmid_check(store));
	for (uint32_t i = 0; i < OBJECTS; i++)
		check_number(store, refs[i], i, WORDS(i));
	WELL(plasmid_close(store));
	CHECK(plan_in_file().layout == layout && plan_in_file().sharing == PM_SHARING);
	spilling_end(&s);
	CHECK(rmdir(overflow.folders[0]) == 0);
}

/* ---- deaths ----------------------------------------------------------------------------------------- */

/* death_at_every_instruction_is_recovered.c steps through what follows the second pause. */
static void take_over(void) {
	plasmid_store *store;
	before_attach = pause_here;
	pause_here();
	WELL(try_open(0, &store));
}

/* Kills the process at the instruction that makes this change to the file, or else at the end. Returns the number of changes. */
static uint32_t die_at_change(uint32_t layout, uint32_t change) {
	segment_view view;
	shadow last = {0};
	create_store(layout);
	const pid_t pid = start_child(take_over, true);
	CHECK(view_segment(s.name, &view) && changed(&view, &last));
	uint32_t changes = 0;
	while (changes < change && step_to_change(pid, &view, &last))
		changes++;
	end_child(pid);
	CHECK(view.super->plan.sharing == (change == 0 ? 0 : PM_SHARING));
	leave_segment(&view);
	free(last.bytes);
	check_and_destroy(layout);
	return changes;
}

/* ---- a process that has read the number just before it changes -------------------------------------- */

/* Takes a client slot as releases up to 0.8 do. Returns the descriptor that holds it, or -1 if none is free. */
static int take_unnumbered_slot(void) {
	const int fd = open(path_of_store(s.name), O_RDWR);
	CHECK(fd >= 0);
	for (uint32_t i = 0; i < PM_MAX_CLIENTS; i++)
		if (pm_bytelock_take(fd, PM_GATE_AT + i) == 0)
			return fd;
	CHECK(close(fd) == 0);
	return -1;
}

static int intruder;

static void let_intruder_in(void) {
	CHECK((intruder = take_unnumbered_slot()) >= 0);
}

static void an_earlier_release_is_never_attached_too(void) {
	plasmid_store *store;
	create_store(PM_LAYOUT_VERSION);
	before_attach = let_intruder_in;
	CHECK(try_open(0, &store) == PLASMID_E_VERSION && strstr(plasmid_detail(), "0.8 or earlier") != NULL);
	CHECK(close(intruder) == 0);
	WELL(try_open(0, &store));
	CHECK(take_unnumbered_slot() == -1);
	WELL(plasmid_close(store));
	check_and_destroy(PM_LAYOUT_VERSION);
}

static void let_later_release_take_over(void) {
	set_sharing(PM_SHARING + 1);
}

static void a_later_release_is_noticed(void) {
	plasmid_store *store;
	create_store(PM_LAYOUT_VERSION);
	before_attach = let_later_release_take_over;
	CHECK(try_open(0, &store) == PLASMID_E_VERSION && plan_in_file().sharing == PM_SHARING + 1);
	set_sharing(PM_SHARING);
	check_and_destroy(PM_LAYOUT_VERSION);
}

int main(int count, char **arguments) {
	(void)count;
	without_string_instructions(arguments);
	an_earlier_release_is_never_attached_too();
	a_later_release_is_noticed();
#if defined(PLASMID_DEBUG_CHECK) || defined(__SANITIZE_ADDRESS__) || defined(__SANITIZE_THREAD__)
	return 0; /* only the release build is stepped, because programs run that one */
#endif
	if (!may_step())
		return 0;
	stay_on_one_core();
	const uint32_t layouts[] = {PM_LAYOUT_VERSION, PM_VERSION_LATE_SPILL, PM_VERSION_SPILL_AFTER_OVERFLOW};
	/* The two bytes are the only change, so a death leaves one of two files. */
	for (size_t i = 0; i < sizeof layouts / sizeof layouts[0]; i++)
		CHECK(die_at_change(layouts[i], 0) == 0 && die_at_change(layouts[i], 2) == 1);
	/* This one dies before it has let others in again. */
	CHECK(die_at_change(PM_LAYOUT_VERSION, 1) == 1);
	return 0;
}
