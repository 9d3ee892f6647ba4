/* structure_formats.h - the released layouts of shared structures, checked at compile time.
 *
 * These structs are stored in the payloads of objects, so the segment's fingerprint does not cover them, and adding
 * them to it would invalidate existing stores. Instead, a build in which one of these offsets differs does not compile.
 * A change needs a new version of the structure: see docs/internals/format.md. spec/fingerprint.spec.ts checks that
 * no field is missing here. */
#ifndef PM_OBJECT_STRUCTURE_FORMATS_H
#define PM_OBJECT_STRUCTURE_FORMATS_H

#include <stddef.h>

#include "object/structures/channel_rows.h"
#include "object/structures/claims.h"
#include "object/structures/limit_shard.h"
#include "object/structures/limits.h"

#define PM_FROZEN(condition) _Static_assert(condition, "a released structure changed: see structure_formats.h")
#define PM_FROZEN_SIZE(type, bytes) PM_FROZEN(sizeof(type) == (bytes))
#define PM_FROZEN_FIELD(type, field, at, bytes) \
	PM_FROZEN(offsetof(type, field) == (at) && sizeof(((type *)0)->field) == (bytes))

/* ---- channels, version 1 ---- */

PM_FROZEN(PM_MESSAGE_READY == 1 && PM_MESSAGE_FETCHED == 2 && PM_MESSAGE_TAKEN == 3 && PM_MESSAGE_RUNNING == 4);
PM_FROZEN(PM_MESSAGE_DELAYED == 5 && PM_MESSAGE_SUSPECT == 0x80000000u);
PM_FROZEN(PLASMID_CHANNEL_QUEUE == 0 && PLASMID_CHANNEL_FANOUT == 1);
PM_FROZEN(PLASMID_CHANNEL_WAIT == 0 && PLASMID_CHANNEL_DROP == 1 && PLASMID_CHANNEL_ERROR == 2);

PM_FROZEN_SIZE(plasmid_channel, 32);
PM_FROZEN_FIELD(plasmid_channel, capacity, 0, 4);
PM_FROZEN_FIELD(plasmid_channel, mode, 4, 4);
PM_FROZEN_FIELD(plasmid_channel, overflow, 8, 4);
PM_FROZEN_FIELD(plasmid_channel, changing, 12, 4);
PM_FROZEN_FIELD(plasmid_channel, ended, 16, 4);
PM_FROZEN_FIELD(plasmid_channel, waiting_senders, 20, 4);
PM_FROZEN_FIELD(plasmid_channel, ready, 24, 4);
PM_FROZEN_FIELD(plasmid_channel, version, 28, 4);

PM_FROZEN_SIZE(pm_channel_party, 24);
PM_FROZEN_FIELD(pm_channel_party, session, 0, 8);
PM_FROZEN_FIELD(pm_channel_party, ticket, 8, 8);
PM_FROZEN_FIELD(pm_channel_party, slot, 16, 4);
PM_FROZEN_FIELD(pm_channel_party, woken_ms, 20, 4);

PM_FROZEN_SIZE(pm_channel_receiver, 280);
PM_FROZEN_FIELD(pm_channel_receiver, party, 0, 24);
PM_FROZEN_FIELD(pm_channel_receiver, fetched_ms, 24, 4);
PM_FROZEN_FIELD(pm_channel_receiver, fetched, 28, 4);
PM_FROZEN_FIELD(pm_channel_receiver, held, 32, 4);
PM_FROZEN_FIELD(pm_channel_receiver, next, 36, 4);
PM_FROZEN_FIELD(pm_channel_receiver, batch, 40, 240);

PM_FROZEN_SIZE(pm_message_part, 8);
PM_FROZEN_FIELD(pm_message_part, offset, 0, 4);
PM_FROZEN_FIELD(pm_message_part, bytes, 4, 4);

PM_FROZEN_SIZE(pm_channel_row, 40);
PM_FROZEN_FIELD(pm_channel_row, order, 0, 8);
PM_FROZEN_FIELD(pm_channel_row, pending, 8, 8);
PM_FROZEN_FIELD(pm_channel_row, due_ms, 8, 8);
PM_FROZEN_FIELD(pm_channel_row, state, 16, 4);
PM_FROZEN_FIELD(pm_channel_row, attempts, 20, 4);
PM_FROZEN_FIELD(pm_channel_row, word, 16, 8);
PM_FROZEN_FIELD(pm_channel_row, next, 24, 4);
PM_FROZEN_FIELD(pm_channel_row, prev, 28, 4);
PM_FROZEN_FIELD(pm_channel_row, part, 32, 8);

PM_FROZEN_SIZE(pm_channel_header, 128);
PM_FROZEN_FIELD(pm_channel_header, shared, 0, 32);
PM_FROZEN_FIELD(pm_channel_header, order, 32, 8);
PM_FROZEN_FIELD(pm_channel_header, dropped, 40, 8);
PM_FROZEN_FIELD(pm_channel_header, present, 48, 8);
PM_FROZEN_FIELD(pm_channel_header, used, 56, 4);
PM_FROZEN_FIELD(pm_channel_header, free, 60, 4);
PM_FROZEN_FIELD(pm_channel_header, first, 64, 4);
PM_FROZEN_FIELD(pm_channel_header, last, 68, 4);
PM_FROZEN_FIELD(pm_channel_header, next_ready, 72, 4);
PM_FROZEN_FIELD(pm_channel_header, waiting_receivers, 76, 4);
PM_FROZEN_FIELD(pm_channel_header, checked_ms, 80, 4);
PM_FROZEN_FIELD(pm_channel_header, reserved, 84, 20);
PM_FROZEN_FIELD(pm_channel_header, unchosen, 104, 4);
PM_FROZEN_FIELD(pm_channel_header, successor, 108, 20);

PM_FROZEN_SIZE(pm_channel_delivery, 640);
PM_FROZEN_FIELD(pm_channel_delivery, lead_ms, 0, 4);
PM_FROZEN_FIELD(pm_channel_delivery, unused, 4, 4);
PM_FROZEN_FIELD(pm_channel_delivery, reboot_ms, 8, 8);
PM_FROZEN_FIELD(pm_channel_delivery, latest_ms, 16, 8);
PM_FROZEN_FIELD(pm_channel_delivery, expiry_ms, 24, 8);
PM_FROZEN_FIELD(pm_channel_delivery, isolating, 32, 8);
PM_FROZEN_FIELD(pm_channel_delivery, holds_suspect, 40, 8);
PM_FROZEN_FIELD(pm_channel_delivery, excused, 48, 8);
PM_FROZEN_FIELD(pm_channel_delivery, blocked, 56, 8);
PM_FROZEN_FIELD(pm_channel_delivery, move_row, 64, 4);
PM_FROZEN_FIELD(pm_channel_delivery, move_target_slot, 68, 4);
PM_FROZEN_FIELD(pm_channel_delivery, move_target_row, 72, 4);
PM_FROZEN_FIELD(pm_channel_delivery, delayed, 76, 4);
PM_FROZEN_FIELD(pm_channel_delivery, first_due, 80, 4);
PM_FROZEN_FIELD(pm_channel_delivery, has_failures, 84, 4);
PM_FROZEN_FIELD(pm_channel_delivery, snapshot, 88, 8);
PM_FROZEN_FIELD(pm_channel_delivery, restored, 96, 4);
PM_FROZEN_FIELD(pm_channel_delivery, restore_row, 100, 4);
PM_FROZEN_FIELD(pm_channel_delivery, restoring, 104, 4);
PM_FROZEN_FIELD(pm_channel_delivery, charged_objects, 108, 4);
PM_FROZEN_FIELD(pm_channel_delivery, charged_bytes, 112, 8);
PM_FROZEN_FIELD(pm_channel_delivery, charged_order, 120, 8);
PM_FROZEN_FIELD(pm_channel_delivery, reserved, 128, 512);

PM_FROZEN_SIZE(pm_channel_memory, 20224);
PM_FROZEN_FIELD(pm_channel_memory, header, 0, 128);
PM_FROZEN_FIELD(pm_channel_memory, receivers, 128, 17920);
PM_FROZEN_FIELD(pm_channel_memory, senders, 18048, 1536);
PM_FROZEN_FIELD(pm_channel_memory, delivery, 19584, 640);
PM_FROZEN(offsetof(pm_channel_memory, rows) == 20224);

/* ---- claims (locks, semaphores and the computations of a cache), version 1 ---- */

PM_FROZEN(PM_CLAIMS_AT == 64 && PLASMID_CLAIM_GROUP == 64);

PM_FROZEN_SIZE(pm_claim_record, 48);
PM_FROZEN_FIELD(pm_claim_record, ticket, 0, 8);
PM_FROZEN_FIELD(pm_claim_record, session, 8, 8);
PM_FROZEN_FIELD(pm_claim_record, key, 16, 8);
PM_FROZEN_FIELD(pm_claim_record, slot, 24, 4);
PM_FROZEN_FIELD(pm_claim_record, permits, 28, 4);
PM_FROZEN_FIELD(pm_claim_record, since_ms, 32, 4);
PM_FROZEN_FIELD(pm_claim_record, woken_ms, 36, 4);
PM_FROZEN_FIELD(pm_claim_record, owns, 40, 4);
PM_FROZEN_FIELD(pm_claim_record, reserved, 44, 4);

/* ---- rate limiters, version 1 ---- */

PM_FROZEN(PM_LIMIT_STEPS == 15);

PM_FROZEN_SIZE(pm_limit_step, 8);
PM_FROZEN_FIELD(pm_limit_step, last_ms, 0, 4);
PM_FROZEN_FIELD(pm_limit_step, uses, 4, 4);
PM_FROZEN_FIELD(pm_limit_step, word, 0, 8);

PM_FROZEN_SIZE(pm_limit_group, 4096);
PM_FROZEN_FIELD(pm_limit_group, keys, 0, 256);
PM_FROZEN_FIELD(pm_limit_group, rows, 256, 3840);

PM_FROZEN_SIZE(plasmid_limit_overflow, 40);
PM_FROZEN_FIELD(plasmid_limit_overflow, version, 0, 4);
PM_FROZEN_FIELD(plasmid_limit_overflow, groups, 4, 4);
PM_FROZEN_FIELD(plasmid_limit_overflow, stated, 8, 4);
PM_FROZEN_FIELD(plasmid_limit_overflow, checked_ms, 12, 4);
PM_FROZEN_FIELD(plasmid_limit_overflow, refused_ms, 16, 4);
PM_FROZEN_FIELD(plasmid_limit_overflow, reserved, 20, 4);
PM_FROZEN_FIELD(plasmid_limit_overflow, crowded, 24, 8);
PM_FROZEN_FIELD(plasmid_limit_overflow, bytes, 32, 8);

PM_FROZEN_SIZE(pm_limit_cell, 16);
PM_FROZEN_FIELD(pm_limit_cell, key, 0, 8);
PM_FROZEN_FIELD(pm_limit_cell, step, 8, 8);

PM_FROZEN_SIZE(pm_limit_shard, 144);
PM_FROZEN_FIELD(pm_limit_shard, floor, 0, 120);
PM_FROZEN_FIELD(pm_limit_shard, used, 120, 4);
PM_FROZEN_FIELD(pm_limit_shard, keys, 124, 4);
PM_FROZEN_FIELD(pm_limit_shard, swept_ms, 128, 4);
PM_FROZEN_FIELD(pm_limit_shard, is_full, 132, 4);
PM_FROZEN_FIELD(pm_limit_shard, reserved, 136, 8);
PM_FROZEN(offsetof(pm_limit_shard, cells) == 144);

#endif
