/* entry.h - checks of a single entry: its checksum, its bounds, its pins. */
#ifndef PM_SEGMENT_ENTRY_H
#define PM_SEGMENT_ENTRY_H

#include "segment/client/client.h"
#include "base/mix.h"

/* Returns a 16-bit checksum of an object's location. Even tiny reads compute it, so it must take only a few cycles.
 * The factors are odd, so a flipped bit in any word changes the sum. */
static inline uint16_t pm_entry_location_checksum(uint64_t bytes, uint64_t extent, uint64_t parts,
                                                  uint32_t references) {
	uint64_t sum = bytes * 0x9e3779b97f4a7c15ull + extent * 0xd6e8feb86659fd93ull + parts * 0xa0761d6478bd642full +
	               references * 0xe7037ed1a0b428dbull;
	return (uint16_t)(sum >> 48 ^ sum >> 24);
}

/* Returns two 16-bit checksums of the fields that never change after the seal. The lower half covers the object's
 * location, and the upper half its id and name fields. Requires the lock, unless this client is creating the entry. */
static inline uint32_t pm_entry_checksum(const pm_entry *entry) {
	uint64_t name = pm_mix((uint64_t)entry->id[0] << 32 | entry->id[1], 0x9e3779b97f4a7c15ull);
	name ^= pm_mix((uint64_t)entry->id[2] << 32 | entry->id[3], 0xa0761d6478bd642full);
	name ^= pm_mix(entry->name_order, 0xe7037ed1a0b428dbull) + entry->name_capacity;
	name ^= name >> 32;
	return (uint32_t)(name ^ name >> 16) << 16 |
	       pm_entry_location_checksum(entry->bytes, entry->extent, entry->parts, entry->references);
}

/* Returns true if the object is pinned by its name. Unbinding the name sets `name_bytes` to 0, which removes the
 * pin. */
static inline bool pm_entry_pinned_by_name(const pm_entry *entry) {
	return entry->name_pins && entry->name_bytes != 0;
}

/* Returns the number of pins from plasmid_pin and PLASMID_ITEM_PIN. */
static inline uint32_t pm_entry_plain_pins(const pm_entry *entry) {
	return entry->pins & ~PM_PEER_PIN;
}

/* Returns the number of pins that have no pin record. */
static inline uint32_t pm_entry_inline_pins(const pm_entry *entry) {
	return pm_entry_plain_pins(entry) + ((entry->pins & PM_PEER_PIN) != 0) + pm_entry_pinned_by_name(entry);
}

/* Returns true if the object has a pin that plasmid_unpin may remove, which is any but the peer pin. */
static inline bool pm_entry_pinned_locally(const pm_entry *entry) {
	return pm_entry_plain_pins(entry) != 0 || entry->pin_records != 0 || pm_entry_pinned_by_name(entry);
}

static inline bool pm_entry_pinned(const pm_entry *entry) {
	return entry->pins != 0 || entry->pin_records != 0 || pm_entry_pinned_by_name(entry);
}

/* Returns true if a sealed object is removed as soon as nothing retains it, instead of becoming evictable. That applies
 * to an object that has lost its name to another, to one that was promised locally, and to PLASMID_ITEM_TRANSIENT. */
static inline bool pm_entry_transient(const pm_entry *entry) {
	return entry->transient && entry->name_bytes == 0;
}

/* Returns true if the object belongs in the name index. */
static inline bool pm_entry_binds_name(const pm_entry *entry) {
	uint64_t word = pm_load(&entry->word);
	return (pm_state_sealed(pm_word_state(word)) || pm_word_reserves_name(word)) && entry->name_bytes != 0;
}

/* Returns true if refs, pins and containers can retain the object. That includes promised objects whose bytes have
 * not arrived. Requires the lock. */
static inline bool pm_entry_retainable(const pm_entry *entry) {
	uint32_t state = pm_state_of(entry);
	return pm_state_sealed(state) || (entry->promised && (state == PLASMID_PROMISED || state == PLASMID_CREATED));
}

/* Checks that the extent is inside the heap. */
bool pm_entry_in_heap(const pm_client *client, const pm_entry *entry);

/* Checks that the object's payload, refs and name fit in its extent. Does not check where the extent lies. */
bool pm_entry_fits(const pm_client *client, const pm_entry *entry);

/* Combines pm_entry_in_heap and pm_entry_fits, and also checks that a large object occupies whole pages. */
bool pm_entry_in_bounds(const pm_client *client, const pm_entry *entry);

/* Checks that a SEALED entry is unchanged since it was sealed. */
static inline bool pm_entry_intact(const pm_client *client, const pm_entry *entry) {
	return entry->check == pm_entry_checksum(entry) && pm_entry_in_bounds(client, entry);
}

#endif
