/* A waiter for a semaphore or a channel probes the owners when it arrives. Later it leaves that to the first waiter and
 * to the shared scan, or waiters times owners would be probed on every poll. */
#include "object/structures/claims.h"
#include "puppets.h"

#define OWNERS 3u

typedef struct party {
	plasmid_store *store;
	uint32_t semaphore, channel;
	uint32_t claim, receiver, sender;
} party;

static const char *name;
static __thread uint32_t probes;

int __real_pm_bytelock_held(int fd, uint64_t byte, uint32_t count);
int __wrap_pm_bytelock_held(int fd, uint64_t byte, uint32_t count);
int __wrap_pm_bytelock_held(int fd, uint64_t byte, uint32_t count) {
	probes++;
	return __real_pm_bytelock_held(fd, byte, count);
}

static uint32_t checked(int32_t r) {
	WELL(r);
	return (uint32_t)r;
}

static party join(void) {
	plasmid_options options = {.capacity = 1u << 20};
	const plasmid_channel header = {.capacity = OWNERS, .mode = PLASMID_CHANNEL_QUEUE, .changing = 1};
	plasmid_structure semaphore = {.bytes = PM_CLAIMS_AT + PLASMID_CLAIM_GROUP * PLASMID_CLAIM_BYTES};
	plasmid_structure channel = {.bytes = PLASMID_CHANNEL_BYTES(OWNERS), .references = OWNERS, .first = sizeof header};
	party one = {0};
	WELL(plasmid_open(DIRECTORY, name, &options, &one.store));
	plasmid_exchange *exchange = plasmid_exchange_of(one.store);
	memcpy(exchange->name, "\xffS", 2);
	one.semaphore = checked(plasmid_structure_open(one.store, 2, &semaphore));
	exchange->name[1] = 'C';
	memcpy(exchange->data, &header, sizeof header);
	one.channel = checked(plasmid_structure_open(one.store, 2, &channel));
	one.receiver = checked(plasmid_channel_join(one.store, one.channel, 0));
	return one;
}

static int32_t claim(party *one) {
	int32_t r = plasmid_claim(one->store, one->semaphore, one->claim, 0, 0, 1, OWNERS, PLASMID_CLAIM_WAIT);
	one->claim = ((const plasmid_claimed *)plasmid_exchange_of(one->store))->row;
	return r;
}

static int32_t send_byte(party *one) {
	((plasmid_message *)plasmid_exchange_of(one->store)->data)->bytes = 1;
	return send_messages(one->store, one->channel, one->sender, 0, 1);
}

static int32_t receive(party *one) {
	return plasmid_channel_receive(one->store, one->channel, one->receiver, 1, 1);
}

/* Takes a permit, and leases a message. */
static int64_t own(void) {
	party one = join();
	plasmid_structure channel = {0};
	CHECK(claim(&one) == 1 && send_byte(&one) == 1 && receive(&one) == 1);
	const plasmid_message message = *(const plasmid_message *)plasmid_exchange_of(one.store)->data;
	memcpy(plasmid_exchange_of(one.store)->name, "\xff\x43", 2);
	WELL(plasmid_structure_open(one.store, 2, &channel));
	pm_store((uint32_t *)(uintptr_t)(channel.at + message.state_at), PLASMID_MESSAGE_LEASED(message.state));
	return 0;
}

/* Returns the fewest probes of several polls, because one receiver of a channel still probes now and then. */
static uint32_t probes_per_poll(int32_t (*poll)(party *), party *one) {
	uint32_t fewest = UINT32_MAX;
	for (int i = 0; i < 20; i++) {
		probes = 0;
		CHECK(poll(one) == 0);
		fewest = probes < fewest ? probes : fewest;
	}
	return fewest;
}

int main(void) {
	puppet owners[OWNERS];
	name = fresh_name();
	for (uint32_t i = 0; i < OWNERS; i++) {
		owners[i] = puppet_start();
		puppet_call(owners[i], own);
	}
	party first = join(), second = join();
	CHECK(probes_per_poll(claim, &first) == OWNERS && probes_per_poll(claim, &second) == 0);
	CHECK(probes_per_poll(receive, &first) == 0 && probes_per_poll(send_byte, &first) == OWNERS);
	first.sender = checked(plasmid_channel_join(first.store, first.channel, 1));
	CHECK(probes_per_poll(send_byte, &first) == 0);

	puppet_kill(owners[0]);
	while (receive(&first) == 0)
		wait_ms(1);
	CHECK(claim(&first) == 1);
	for (uint32_t i = 1; i < OWNERS; i++)
		puppet_kill(owners[i]);
	WELL(plasmid_close(first.store));
	WELL(plasmid_close(second.store));
	WELL(plasmid_destroy(DIRECTORY, name));
	return 0;
}
