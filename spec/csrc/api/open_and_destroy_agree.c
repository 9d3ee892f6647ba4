/* Opens, creations and destructions of one name race. The name always has at most one store, even after an interruption. A file is opened only
 * if its header is plausible. */
#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <sys/file.h>
#include <sys/stat.h>

#include "leftovers.h"
#include "support.h"

#include "segment/client/client.h"
#include "platform/cpu/atomic.h"

static bool slow;

/* Replaces libc's function, to simulate a destroy that is preempted between checking the name and unlinking it. */
int unlink(const char *path) {
	if (slow)
		wait_ms(300);
	return unlinkat(AT_FDCWD, path, 0);
}

static plasmid_store *open_store(const char *name) {
	plasmid_options options = {.capacity = 8u << 20};
	plasmid_store *store;
	WELL(plasmid_open(DIRECTORY, name, &options, &store));
	return store;
}

static void end(plasmid_store *store, const char *name) {
	WELL(plasmid_close(store));
	WELL(plasmid_destroy(DIRECTORY, name));
}

static void a_late_unlink_takes_no_new_store(void) {
	const char *name = fresh_name();
	plasmid_store *old = open_store(name);
	pid_t destroyer = fork();
	if (destroyer == 0) {
		slow = true;
		WELL(plasmid_destroy(DIRECTORY, name));
		_exit(0);
	}
	while (pm_load(&old->client->super->destroyed) == 0)
		wait_ms(1);
	wait_ms(50);
	plasmid_store *fresh = open_store(name);
	CHECK(waitpid(destroyer, NULL, 0) == destroyer);
	struct stat named;
	CHECK(stat(fresh->client->file.path, &named) == 0 && named.st_ino == fresh->client->file.inode);
	WELL(plasmid_close(old));
	end(fresh, name);
}

/* A process that creates or destroys a store locks the directory, and may be stopped meanwhile. Others wait only until
 * their timeout. */
static void a_locked_folder_is_waited_for_within_bounds(void) {
	const char *name = fresh_name();
	plasmid_options options = {.capacity = 8u << 20, .lock_timeout_ms = 50};
	plasmid_store *old = open_store(name), *fresh;
	int folder = open(DIRECTORY, O_RDONLY | O_DIRECTORY);
	CHECK(folder >= 0 && flock(folder, LOCK_EX) == 0);
	pm_store(&old->client->super->destroyed, PM_DESTROYED); /* by a process that was then stopped */
	CHECK(plasmid_open(DIRECTORY, name, &options, &fresh) == PLASMID_E_LOCK_TIMEOUT);
	CHECK(strstr(plasmid_detail(), "directory lock") != NULL);
	CHECK(flock(folder, LOCK_UN) == 0 && close(folder) == 0);
	WELL(plasmid_open(DIRECTORY, name, &options, &fresh));
	CHECK(fresh->client->plan.generation != old->client->plan.generation);
	WELL(plasmid_close(old));
	end(fresh, name);
}

/* Only a call that may create a store creates its folder. */
static void a_missing_folder_stays_missing(void) {
	char folder[128];
	snprintf(folder, sizeof folder, "%s-%s", DIRECTORY, fresh_name());
	plasmid_options existing = {.capacity = 8u << 20, .flags = PLASMID_OPEN_EXISTING}, any = {0},
									make = {.capacity = 8u << 20};
	plasmid_store *store;
	CHECK(plasmid_open(folder, "none", &existing, &store) == PLASMID_E_NO_STORE);
	CHECK(plasmid_open(folder, "none", &any, &store) == PLASMID_E_NO_STORE);
	CHECK(plasmid_destroy(folder, "none") == PLASMID_E_NO_STORE);
	CHECK(access(folder, F_OK) != 0 && errno == ENOENT);
	WELL(plasmid_open(folder, "one", &make, &store));
	WELL(plasmid_close(store));
	CHECK(plasmid_open(folder, "none", &existing, &store) == PLASMID_E_NO_STORE);
	WELL(plasmid_destroy(folder, "one"));
	CHECK(rmdir(folder) == 0);
}

static void hostile(const char *what, uint32_t at, uint32_t value) {
	const char *name = fresh_name();
	plasmid_store *store = open_store(name);
	plasmid_options options = {.flags = PLASMID_OPEN_EXISTING};
	uint32_t *word = (uint32_t *)(store->client->base + at), before = pm_load(word);
	pm_store(word, value);
	pid_t opener = fork();
	if (opener == 0) {
		plasmid_store *other;
		_exit(plasmid_open(DIRECTORY, name, &options, &other) == PLASMID_E_BAD_SEGMENT ? 0 : 1);
	}
	int status;
	CHECK(waitpid(opener, &status, 0) == opener);
	if (status != 0)
		fprintf(stderr, "a store with %s of %u was opened\n", what, value);
	CHECK(status == 0);
	pm_store(word, before);
	end(store, name);
}

#define HOSTILE(field, value) hostile(#field, offsetof(pm_superblock, field), value)

static uint32_t unfinished(void) {
	return entries_in(DIRECTORY, ".making");
}

static void a_killed_maker_leaves_nothing(void) {
	const char *name = fresh_name();
	uint32_t before = unfinished();
	pid_t maker = fork();
	if (maker == 0) {
		if (plasmid_test_crash_at("segment:initialized", 1) != 0)
			_exit(0); /* a release build */
		open_store(name);
		_exit(1);
	}
	int status;
	CHECK(waitpid(maker, &status, 0) == maker);
	CHECK(WIFSIGNALED(status) || WEXITSTATUS(status) == 0);
	CHECK(unfinished() == before);
	end(open_store(name), name);
}

int main(void) {
#ifdef __SANITIZE_THREAD__
	printf("the children open stores: their threads may hang in a fork that the thread sanitizer watches\n");
	return 0;
#endif
	a_late_unlink_takes_no_new_store();
	a_locked_folder_is_waited_for_within_bounds();
	a_missing_folder_stays_missing();
	HOSTILE(name_buckets, 0x7fffffff);
	HOSTILE(name_buckets, 0);
	HOSTILE(entries_used, 0x7fffffff);
	HOSTILE(entries_reserved, 0x7fffffff);
	HOSTILE(nodes_reserved, 0x7fffffff);
	HOSTILE(committed, 0x7fffffff);
	HOSTILE(plan.max_clients, 2000);
	HOSTILE(plan.holder_words, 100);
	a_killed_maker_leaves_nothing();
	return 0;
}
