/* A process dies while it moves a channel to a larger structure. Whether or not the move took effect, an earlier holder
 * and a later one share one channel, which has each message once. Only debug builds have the failpoints. */
#include <signal.h>

#include "support.h"

#define FIRST_CAPACITY 4u
#define CAPACITY 8u
#define STATES_CAPACITY 1u

typedef struct holder {
	plasmid_store *store;
	uint32_t channel;
} holder;

static holder open_channel(const char *name) {
	const plasmid_options options = {.capacity = 1u << 20};
	const plasmid_channel header = {.capacity = FIRST_CAPACITY, .changing = 1};
	plasmid_structure structure = {.bytes = PLASMID_CHANNEL_BYTES(FIRST_CAPACITY),
	                               .references = FIRST_CAPACITY,
	                               .first = PLASMID_CHANNEL_UNCHOSEN_AT + 1,
	                               .flags = PLASMID_ITEM_PIN_NAME};
	holder one;
	WELL(plasmid_open(DIRECTORY, name, &options, &one.store));
	plasmid_exchange *exchange = plasmid_exchange_of(one.store);
	memcpy(exchange->name, "\377Cjobs", 6);
	memset(exchange->data, 0, PLASMID_CHANNEL_UNCHOSEN_AT);
	memcpy(exchange->data, &header, sizeof header);
	exchange->data[PLASMID_CHANNEL_UNCHOSEN_AT] = STATES_CAPACITY;
	const int32_t token = plasmid_structure_open(one.store, 6, &structure);
	WELL(token);
	one.channel = (uint32_t)token;
	return one;
}

static void grow(holder one) {
	WELL(plasmid_channel_adopt(one.store, one.channel, CAPACITY, 0, 0, STATES_CAPACITY));
}

static int32_t send_byte(holder one, uint8_t byte) {
	plasmid_message *message = (plasmid_message *)plasmid_exchange_of(one.store)->data;
	message->bytes = 1;
	*(uint8_t *)(message + 1) = byte;
	return send_messages(one.store, one.channel, 0, 0, 1);
}

static void move_beside_a_holder(const char *point) {
	const char *name = fresh_name();
	int go[2], status;
	char byte;
	CHECK(pipe(go) == 0);
	const pid_t pid = fork();
	CHECK(pid >= 0);
	if (pid == 0) {
		CHECK(read(go[0], &byte, 1) == 1);
		const holder mover = open_channel(name);
		CHECK(point == NULL || plasmid_test_crash_at(point, 1) == 0);
		grow(mover);
		kill(getpid(), point == NULL ? SIGKILL : SIGABRT);
	}
	const holder early = open_channel(name);
	CHECK(send_byte(early, 0) == 1 && send_byte(early, 1) == 1);
	CHECK(write(go[1], "", 1) == 1 && waitpid(pid, &status, 0) == pid);
	CHECK(WIFSIGNALED(status) && WTERMSIG(status) == SIGKILL);
	CHECK(send_byte(early, 2) == 1);
	const holder late = open_channel(name);
	grow(late);
	for (uint8_t i = 3; i <= CAPACITY; i++)
		CHECK(send_byte(i % 2 == 0 ? early : late, i) == (i < CAPACITY));
	const int32_t receiver = plasmid_channel_join(late.store, late.channel, PLASMID_CHANNEL_RECEIVER);
	WELL(receiver);
	CHECK(plasmid_channel_receive(late.store, late.channel, (uint32_t)receiver, 2 * CAPACITY, 0) == CAPACITY);
	for (uint32_t i = 0; i < CAPACITY; i++)
		CHECK(plasmid_exchange_of(late.store)->data[i * (sizeof(plasmid_message) + 8) + sizeof(plasmid_message)] == i);
	WELL(plasmid_check(early.store));
	WELL(plasmid_close(late.store));
	WELL(plasmid_close(early.store));
	WELL(plasmid_destroy(DIRECTORY, name));
	CHECK(close(go[0]) == 0 && close(go[1]) == 0);
}

int main(void) {
	const char *const points[] = {
			NULL, "create:published", "refer:published", "channel:copied", "seal:published", "seal:unbound", "channel:moved"};
	const size_t count = plasmid_test_crash_at("none", 0) == PLASMID_E_PLATFORM ? 1 : sizeof points / sizeof points[0];
	for (size_t i = 0; i < count; i++)
		move_beside_a_holder(points[i]);
	return 0;
}
