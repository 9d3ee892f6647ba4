/* fingerprint.h - a hash over the offset and size of each field in a segment. Only builds with the same fingerprint
 * share a segment.
 *
 * A field may be renamed. A field that gets another meaning at the same offset raises PM_LAYOUT_MEANING. A released
 * layout never changes: the next one gets the next PM_LAYOUT_VERSION, and a conversion (process/migrate/migrate.h).
 * Channels and other shared structures have versions of their own: see object/structure_formats.h. */
#ifndef PM_SEGMENT_FINGERPRINT_H
#define PM_SEGMENT_FINGERPRINT_H

#include <stdint.h>

/* Returns the fingerprint of this build. spec/fingerprint.spec.ts checks that no field is missing. */
uint64_t pm_fingerprint(void);

/* Adds a value to a hash. */
uint64_t pm_hash_add(uint64_t hash, uint64_t value);

#endif
