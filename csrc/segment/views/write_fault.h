/* write_fault.h - records of write faults: objects to which this process wrote through a view. A signal handler adds
 * them, and the store reports them as warnings.
 *
 *   reported <= noted <= reported + PM_WRITE_FAULTS
 *
 * The records [reported, noted) are pending. When all are in use, further objects are only counted:
 *
 *   objects written to == noted + unrecorded
 *
 * The count is reported after the records before it. */
#ifndef PM_SEGMENT_WRITE_FAULT_H
#define PM_SEGMENT_WRITE_FAULT_H

#include "segment/client/client.h"

/* Records a write fault on the object in `slot`, at most once per object. If all records are in use, it only counts the
 * object. Returns whether the store must be woken to report it. Called from the signal handler. */
bool pm_write_fault_note(pm_client *client, uint32_t slot);

/* Returns true if a record or a count has yet to be reported. */
bool pm_write_fault_pending(const pm_client *client);

/* Removes the oldest record and stores it in *write_fault. If no records remain, stores the number of unrecorded
 * objects in write_fault->more instead. Returns false if there is nothing to report. */
bool pm_write_fault_next(pm_client *client, pm_write_fault *write_fault);

#endif
