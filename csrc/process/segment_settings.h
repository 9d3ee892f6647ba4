/* segment_settings.h - a client's copy of the store's settings, and the spill and overflow directories that they name. */
#ifndef PM_PROCESS_SEGMENT_SETTINGS_H
#define PM_PROCESS_SEGMENT_SETTINGS_H

#include "segment/client/client.h"
#include "segment/settings/settings.h"

/* Points the client at the spill tables of its plan, or at NULL if it has none. */
void pm_segment_bind_spill(pm_client *client);

/* Copies the store's settings into the client. Errors: BAD_SEGMENT. */
int32_t pm_segment_load_settings(pm_client *client);

/* The same for an existing store that was just mapped. Also checks its spill settings and opens their directories. */
int32_t pm_segment_open_settings(pm_client *client);

/* Creates the spill directories, if the store has any. Removes a store that `is_new` if that fails. */
int32_t pm_segment_create_spill(pm_client *client, bool is_new);

/* Brings this process up to date with the settings that the store has adopted, or restores their record if it is
 * corrupt. Requires the lock. Errors: BAD_SEGMENT. */
int32_t pm_segment_refresh_settings(pm_client *client);

/* Initializes the tables and directories with which a store can adopt spilling. `draft` is a private copy of the client,
 * whose lock is held. Afterwards, call pm_segment_leave_spill. Errors: INVALID, NO_SPACE, SPILL, LOCK_TIMEOUT, SYSTEM. */
int32_t pm_segment_prepare_spill(pm_client *draft, const plasmid_options *options);

/* Writes the prepared spill settings to the segment, and adds them to `next`, which the caller must publish. */
void pm_segment_write_spill(pm_client *draft, pm_settings *next);

/* Does the work of both for the overflow directory. */
int32_t pm_segment_prepare_overflow(pm_client *draft, const char *directory, uint64_t limit, pm_settings *next);

/* Changes the path of the overflow directory, but creates nothing. Requires the lock. Errors: INVALID. */
int32_t pm_segment_move_overflow(pm_client *client, const char *directory, uint64_t limit);

/* Closes the client's spill directories. */
void pm_segment_leave_spill(pm_client *client);

/* Removes spill files left by earlier stores with this name. With `recreate`, also recreates this store's missing spill
 * directories. Does nothing while another process is creating or destroying a store in the same directory. */
void pm_segment_clean_spill(pm_client *client, bool recreate);

#endif
