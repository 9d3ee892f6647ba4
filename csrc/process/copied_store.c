#include "process/copied_store.h"

#include <errno.h>
#include <string.h>

#include "base/error.h"
#include "platform/cpu/atomic.h"
#include "segment/settings/settings.h"

#define FIRST_REFUSING_RELEASE 10000u

/* Returns what to put around a word of a shell command. */
static const char *quote_for(const char *word) {
	const char *plain = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789_-./@:+";
	return word[strspn(word, plain)] == 0 ? "" : strchr(word, '\'') == NULL ? "'" : "\"";
}

/* With the cause EPERM, pm_segment_abort_open does not advise removing the file. */
static int32_t refuse(const char *directory, const char *name) {
	const char *around_name = quote_for(name), *around_directory = quote_for(directory);
	pm_fail(PLASMID_E_BAD_SEGMENT,
	        "the store's file was copied while a process had it open or after one was killed, so objects may have wrong "
	        "bytes. Copy a store with plasmid save. If nothing wrote to this one meanwhile, run `plasmid fsck %s%s%s "
	        "--accept-copy --directory %s%s%s`",
	        around_name, name, around_name, around_directory, directory, around_directory);
	return pm_caused_by(EPERM, PLASMID_E_BAD_SEGMENT);
}

/* Call after loading a record's state, which its client has stored after the birth time. A process that cannot read that
 * time, such as one in a sandbox, must still share the store with those that can. */
static bool has_other_birth(const pm_client *client) {
	const uint32_t birth = pm_load_relaxed(&client->super->birth);
	return birth != 0 && client->file.birth != 0 && birth != client->file.birth;
}

int32_t pm_copied_store_check(pm_client *client, const char *directory, const char *name, uint32_t flags) {
	const uint32_t own = (uint32_t)client->file.inode;
	/* Such a copy counts as abandoned, and is replaced with an empty store. */
	if (pm_is_last_close(&client->plan, client->super))
		return 0;
	for (uint32_t i = 0; i < client->plan.max_clients; i++) {
		pm_client_record *record = &client->records[i];
		const uint32_t state = pm_load(&record->state), file = pm_load_relaxed(&record->file);
		if (state == PM_CLIENT_FREE || file == 0 || (file == own && !has_other_birth(client)))
			continue;
		if ((flags & PLASMID_OPEN_ACCEPT_COPY) != 0)
			pm_store_relaxed(&record->file, own);
		else if (pm_load_relaxed(&record->release) < FIRST_REFUSING_RELEASE)
			client->copied_in_use = true;
		/* A lingering client has closed the store or exited, and writes no objects. */
		else if (state == PM_CLIENT_ACTIVE)
			return refuse(directory, name);
	}
	return 0;
}
