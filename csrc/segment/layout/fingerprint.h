/* fingerprint.h - a hash of the offset and size of every field in a segment. Only builds with the same fingerprint
 * can share a segment.
 *
 * Fields may be renamed. If a field changes meaning but keeps its offset, increment PM_LAYOUT_MEANING. A released
 * layout never changes: a new one needs the next PM_LAYOUT_VERSION and a migration (process/migrate/migrate.h).
 * Channels and other shared structures are versioned separately; see object/structures/structure_formats.h. */
#ifndef PM_SEGMENT_FINGERPRINT_H
#define PM_SEGMENT_FINGERPRINT_H

#include <stdint.h>

/* Returns the fingerprint of this build. spec/fingerprint.spec.ts checks that no field is missing. */
uint64_t pm_fingerprint(void);

/* Adds a value to a hash. */
uint64_t pm_hash_add(uint64_t hash, uint64_t value);

#endif
