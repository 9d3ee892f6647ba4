/* A process that does not find the store's own spill directory at its path fails with SPILL. It loses no object, and writes or removes no
 * file that others need. What is really deleted is lost, and spilling continues. */
#include <sched.h>
#include <sys/mount.h>

#include "spilling.h"

#include "recovery/truncation.h"
#include "spill/directories/orphan_directories.h"

#define WORDS 50000u
#define OBJECTS 4u

static spilling s;
static plasmid_store *store;
static plasmid_ref refs[OBJECTS], oversize;
static char own[1024], away[1100]; /* the store's subdirectory, and a place for it outside of the spill directory */

static void shell(const char *format, const char *one, const char *two) {
	char command[4096];
	snprintf(command, sizeof command, format, one, two);
	CHECK(system(command) == 0);
}

static void spill_all(void) {
	while (plasmid_spill(store, CAPACITY) > 0) {
	}
}

static void begin(bool spills) {
	spilling_begin(&s, 1);
	store = spilling_open(&s);
	for (uint32_t i = 0; i < OBJECTS; i++)
		refs[i] = put_number(store, i, WORDS, 1, NULL, 0);
	snprintf(away, sizeof away, "%s-away", s.folders[0]);
	if (!spills)
		return;
	oversize = put_number(store, OBJECTS, CAPACITY / 2, 1, NULL, 0);
	spill_all();
	CHECK(stats_of(store).spilled == OBJECTS + 1 && spilling_files(&s, own) > 0);
	*strrchr(own, '/') = 0;
}

static void end(void) {
	WELL(plasmid_check(store));
	WELL(plasmid_close(store));
	spilling_end(&s);
}

static void nothing_is_lost(void) {
	CHECK(stats_of(store).quarantined_total == 0);
	for (uint32_t i = 0; i < OBJECTS; i++)
		check_number(store, refs[i], i, WORDS);
	check_number(store, oversize, OBJECTS, CAPACITY / 2);
}

static void is_refused(int32_t code) {
	CHECK(code == PLASMID_E_SPILL && strstr(plasmid_detail(), "cannot see the store's spill directory") != NULL &&
	      strstr(plasmid_detail(), s.folders[0]) != NULL);
}

static void writes_fail(void) {
	plasmid_ref ref;
	uint32_t spilled = stats_of(store).spilled;
	is_refused(try_number(store, 9, CAPACITY / 2, 0, NULL, 0, &ref));
	ref = put_number(store, 9, WORDS, 0, NULL, 0);
	is_refused(plasmid_spill(store, CAPACITY));
	WELL(plasmid_free(store, REF(ref)));
	WELL(plasmid_compact(store));
	CHECK(stats_of(store).spilled == spilled);
}

static void everything_fails(void) {
	is_refused(plasmid_restore(store, REF(refs[0]), 10000));
	is_refused(plasmid_lease_private(store, REF(refs[1])));
	is_refused(plasmid_lease(store, REF(oversize)));
	writes_fail();
}

static void spilling_works(void) {
	plasmid_ref ref = put_number(store, 9, WORDS, 0, NULL, 0);
	uint32_t spilled = stats_of(store).spilled;
	spill_all();
	CHECK(stats_of(store).spilled > spilled);
	check_number(store, ref, 9, WORDS);
}

/* ---- another mount namespace ----------------------------------------------------------------------- */

/* Runs `what` in a process that has an empty spill directory, which `fill` may fill. Returns false if that is forbidden. */
static bool in_private_directory(void (*fill)(void), void (*what)(void)) {
	int status;
	pid_t pid = fork();
	CHECK(pid >= 0);
	if (pid == 0) {
		if (unshare(CLONE_NEWNS) != 0 || mount(NULL, "/", NULL, MS_REC | MS_PRIVATE, NULL) != 0 ||
		    mount("none", s.folders[0], "tmpfs", 0, "mode=0700") != 0)
			_exit(2);
		if (fill != NULL)
			fill();
		store = spilling_open(&s);
		what();
		WELL(plasmid_close(store));
		_exit(0);
	}
	CHECK(waitpid(pid, &status, 0) == pid && WIFEXITED(status));
	return WEXITSTATUS(status) == 0;
}

static void make_subdirectory(void) {
	CHECK(mkdir(own, 0700) == 0);
}

static void make_stale_copy(void) {
	shell("cp -a %s %s", away, own);
}

static void free_oversize(void) {
	WELL(plasmid_free(store, REF(oversize)));
	WELL(plasmid_compact(store));
}

static void hide_store_file(void) {
	CHECK(mount("none", DIRECTORY, "tmpfs", 0, NULL) == 0);
	pm_truncation_check(store->client);
}

/* Has its own mount namespace, but sees the same files, like a service with PrivateTmp that spills elsewhere. */
static void another_namespace_recreates_it(void) {
	int status;
	begin(true);
	WELL(plasmid_free(store, REF(oversize)));
	for (uint32_t i = 0; i < OBJECTS; i++)
		WELL(plasmid_free(store, REF(refs[i])));
	shell("rm -r %s", own, NULL);
	pid_t pid = fork();
	if (pid == 0) {
		CHECK(unshare(CLONE_NEWNS) == 0);
		store = spilling_open(&s);
		spilling_works();
		_exit(0);
	}
	CHECK(waitpid(pid, &status, 0) == pid && status == 0);
	spilling_works();
	end();
}

static void other_namespaces_fail_alone(void) {
	begin(false);
	bool is_allowed = in_private_directory(NULL, writes_fail);
	end();
	if (!is_allowed) {
		printf("NOT TRIED: this system does not allow a mount namespace\n");
		return;
	}
	begin(true);
	CHECK(mkdir(away, 0700) == 0);
	shell("cp %s/.store %s", own, away);
	in_private_directory(NULL, everything_fails);
	in_private_directory(make_subdirectory, everything_fails);
	in_private_directory(make_stale_copy, everything_fails);
	in_private_directory(NULL, hide_store_file);
	WELL(plasmid_close(store));
	in_private_directory(NULL, everything_fails);
	in_private_directory(make_subdirectory, everything_fails);
	store = spilling_open(&s);
	nothing_is_lost();
	shell("rm -r %s", away, NULL);
	end();

	/* The file of a freed object stays in the table until a process that can see it removes it. */
	begin(true);
	in_private_directory(NULL, free_oversize);
	WELL(plasmid_compact(store));
	CHECK(spilling_files(&s, NULL) == (int)stats_of(store).spill_files);
	end();
	another_namespace_recreates_it();
}

/* ---- this namespace -------------------------------------------------------------------------------- */

static void a_moved_directory_can_return(void) {
	begin(true);
	CHECK(rename(s.folders[0], away) == 0);
	everything_fails();
	WELL(plasmid_close(spilling_open(&s)));
	CHECK(access(s.folders[0], F_OK) != 0 && rename(away, s.folders[0]) == 0);
	nothing_is_lost();
	end();
}

static void a_deleted_directory_is_lost(void) {
	begin(true);
	shell("rm -r %s", s.folders[0], NULL);
	CHECK(plasmid_restore(store, REF(refs[0]), 10000) == PLASMID_E_LOST);
	spilling_works();
	CHECK(plasmid_lease(store, REF(oversize)) == PLASMID_E_LOST && stats_of(store).quarantined_total == 2);
	end();
}

/* No process can tell whether it was moved or deleted. So spilling continues, but nothing counts as lost. */
static void it_disappears_while_the_store_is_closed(void) {
	begin(true);
	WELL(plasmid_close(store));
	CHECK(rename(own, away) == 0);
	store = spilling_open(&s);
	CHECK(plasmid_restore(store, REF(refs[0]), 10000) == PLASMID_E_SPILL && strstr(plasmid_detail(), "replaced") != NULL);
	spilling_works();
	shell("cp %s/* %s", away, own);
	nothing_is_lost();
	shell("rm -r %s", away, NULL);
	end();
}

static void a_copy_takes_its_place(void) {
	begin(true);
	WELL(plasmid_close(store));
	CHECK(rename(own, away) == 0);
	make_stale_copy();
	store = spilling_open(&s);
	spilling_works();
	nothing_is_lost();
	shell("rm -r %s", away, NULL);
	end();
}

/* Its only client did not find the directory when it opened the store, and so has not marked it as in use. */
static void a_live_store_is_no_orphan(void) {
	spilling_begin(&s, 1);
	s.options.flags = PLASMID_OPEN_LAST_CLOSE;
	store = spilling_open(&s);
	pm_directories_detach(store->client);
	CHECK(pm_orphan_directories_remove(s.folders[0], UINT32_MAX) == 0);
	spilling_works();
	WELL(plasmid_close(store));
	CHECK(rmdir(s.folders[0]) == 0);
}

int main(void) {
	other_namespaces_fail_alone();
	a_moved_directory_can_return();
	a_deleted_directory_is_lost();
	it_disappears_while_the_store_is_closed();
	a_copy_takes_its_place();
	a_live_store_is_no_orphan();
	return 0;
}
