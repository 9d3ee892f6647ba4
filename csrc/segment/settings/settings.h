/* settings.h - the record of which settings a process has chosen for the store.
 *
 * The first process that passes an option replaces its default (api/open/adopt.c). The plan cannot change, so
 * it leaves room for that, and this record says which values apply. Each value is written once, before the word
 * superblock.settings announces it; that word also holds a checksum of the record. A process keeps a copy, and
 * refreshes it when it takes the lock.
 *
 * A store that 0.3 created has no record, and neither has one whose record is corrupt. Its plan then applies. */
#ifndef PM_SEGMENT_SETTINGS_H
#define PM_SEGMENT_SETTINGS_H

#include "segment/client/client.h"

/* Bits of pm_settings.flags. PLASMID_OPEN_LAST_CLOSE, _EXPLICIT, _LRU, _SIEVE and _NO_OVERFLOW are those of the chosen
 * options. */
#define PM_SETTINGS_RECORDED 1u
#define PM_SETTINGS_RESIZED 4u     /* the store was given the chosen capacity after its creation */
#define PM_SETTINGS_GROWN 4096u    /* the current capacity is from plasmid_grow_default, so it is still a default */
#define PM_SETTINGS_OVERFLOW 1024u /* the store has an overflow directory */
/* It does not spill. Its spill settings only name the overflow directory, and have a limit that allows no files. */
#define PM_SETTINGS_OVERFLOW_ONLY 2048u
#define PM_LIFETIME_FLAGS ((uint32_t)PLASMID_OPEN_LAST_CLOSE | PLASMID_OPEN_EXPLICIT)
#define PM_EVICTION_FLAGS ((uint32_t)PLASMID_OPEN_LRU | PLASMID_OPEN_SIEVE)

/* Returns the settings that the options state, without those for spilling. */
pm_settings pm_settings_stated(const plasmid_options *options);

/* Copies the record. Returns false, and zeros, if there is none or it is corrupt. Needs no lock. */
bool pm_settings_read(const pm_superblock *super, pm_settings *settings);

/* Publishes the record. Requires the lock. */
void pm_settings_write(pm_superblock *super, const pm_settings *settings);

/* Returns whether the store has adopted spilling. */
static inline bool pm_settings_spill(const pm_settings *settings) {
	return settings->spill_directories != 0 && (settings->flags & PM_SETTINGS_OVERFLOW_ONLY) == 0;
}

static inline bool pm_settings_are_stale(const pm_client *client) {
	return pm_load_relaxed(&client->super->settings) != pm_load(&client->settings_word);
}

/* Returns whether the store ends with its last client. It reads the shared record, so it needs no lock. */
bool pm_is_last_close(const pm_plan *plan, const pm_superblock *super);

/* Returns the default object limit for a capacity in bytes. */
uint32_t pm_default_objects(uint64_t capacity);

/* Returns the object limit at `capacity` bytes. It grows in proportion to the capacity. */
uint32_t pm_object_limit(const pm_client *client, uint64_t capacity);

/* Returns the smallest capacity that the store has ever had, in bytes. Requires the lock. */
uint64_t pm_smallest_capacity(const pm_client *client);

/* Returns how many processes may have the store open. */
uint32_t pm_client_limit(const pm_client *client);

#endif
