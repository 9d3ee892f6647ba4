/* parallel.h - splits bulk work, such as a large copy, among the calling thread and helper threads.
 *
 * The helpers belong to the process. They start on first need, exit when idle, and serve one caller at a time; any
 * other caller works alone. They hold no lock of a store, so a fault or a kill affects them like their caller. */
#ifndef PM_PLATFORM_PARALLEL_H
#define PM_PLATFORM_PARALLEL_H

#include "platform/platform.h"

#define PM_MAX_THREADS 64u

/* Processes the range [from, from + bytes). `is_caller` is false on a helper thread. */
typedef void pm_slice_work(void *context, uint64_t from, uint64_t bytes, bool is_caller);

/* Calls `work` for disjoint slices that cover [from, to), in no particular order, and returns when all are done. Slices
 * are cut at multiples of `slice_bytes`. */
void pm_parallel(uint64_t from, uint64_t to, uint64_t slice_bytes, pm_slice_work *work, void *context);

/* Sets the maximum number of threads per call, including the caller. The default is the variable PLASMID_COPY_THREADS,
 * or else 8. No more threads are used than the process has cores. */
void pm_parallel_set_threads(uint32_t threads);

/* Returns how many threads a call may use, including the caller. */
uint32_t pm_parallel_threads(void);

#endif
