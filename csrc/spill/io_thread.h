/* io_thread.h - a thread for blocking disk I/O, so that event loops and the notifier thread never wait for the disk.
 *
 * An event loop submits an order to restore an object, and is woken when the order finishes:
 *
 *   FREE --order--> WAITING --> READING --restored or failed--> ENDED --end_order--> FREE
 *
 * pm_io_thread_end_order frees a WAITING order at once, and marks a READING one as ABANDONED, to be freed by the
 * thread. A successful order holds a lease, so the object stays in memory until the caller has read it. Each client has
 * one I/O thread, started on demand and stopped with the client. */
#ifndef PM_SPILL_IO_THREAD_H
#define PM_SPILL_IO_THREAD_H

#include "segment/client/client.h"

#define PM_IO_ORDERS 64u

/* Queues a request to read a spilled object back into memory, for the store with index `store`. Returns the request's
 * number (>= 1), or 0 if the queue is full. Errors: NO_MEMORY, SYSTEM. */
int32_t pm_io_thread_order(pm_client *client, uint32_t store, uint32_t slot, const uint32_t id[4]);

/* Returns 1 while restore request `order` is in progress, 0 once its object is in memory and leased, or an error. */
int32_t pm_io_thread_poll(pm_client *client, uint32_t store, uint32_t order);

/* Frees a restore request and its lease. If the request is still running, the I/O thread frees it when it finishes. */
void pm_io_thread_end_order(pm_client *client, uint32_t store, uint32_t order);

/* Frees all restore requests of a store, waiting for any that is running. */
void pm_io_thread_end_orders(pm_client *client, uint32_t store);

/* Asks the I/O thread to compact the spill files (spill/files/compaction.h). */
void pm_io_thread_compact(pm_client *client);

/* Returns whether a compaction, which may free disk space, is pending or running. */
bool pm_io_thread_is_compacting(pm_client *client);

/* Stops and joins the I/O thread. */
void pm_io_thread_stop(pm_client *client);

#endif
