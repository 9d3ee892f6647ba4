/* A killed process's messages are redelivered, unless its application had taken them. A dead sender, or a dead receiver
 * of a fan-out channel, blocks nobody. Waiting senders proceed in arrival order. */
#include <signal.h>

#include "support.h"

#include "object/structures/channel_rows.h"
#include "segment/client/client.h"

#define CAPACITY 4u

static const char *name;

typedef struct party {
	plasmid_store *store;
	uint32_t channel;
	uint8_t *memory;
	uint32_t row;
} party;

static party open_channel(uint32_t mode) {
	plasmid_options options = {.capacity = 1u << 20, .max_clients = 16};
	const plasmid_channel header = {.capacity = CAPACITY, .mode = mode, .changing = 1};
	plasmid_structure structure = {
			.bytes = PLASMID_CHANNEL_BYTES(CAPACITY), .references = CAPACITY, .first = sizeof header};
	party one = {0};
	WELL(plasmid_open(DIRECTORY, name, &options, &one.store));
	memcpy(plasmid_exchange_of(one.store)->name,
	       "\xff"
	       "Cjobs",
	       6);
	memcpy(plasmid_exchange_of(one.store)->data, &header, sizeof header);
	int32_t token = plasmid_structure_open(one.store, 6, &structure);
	WELL(token);
	one.channel = (uint32_t)token;
	one.memory = (uint8_t *)(uintptr_t)structure.at;
	return one;
}

static void join(party *one, uint32_t sends) {
	int32_t row = plasmid_channel_join(one->store, one->channel, sends);
	WELL(row);
	one->row = (uint32_t)row;
}

/* Sends a message of one byte. */
static int32_t send_byte(party *one, uint8_t byte) {
	plasmid_message *message = (plasmid_message *)plasmid_exchange_of(one->store)->data;
	message->bytes = 1;
	*(uint8_t *)(message + 1) = byte;
	return send_messages(one->store, one->channel, one->row, 0, 1);
}

static int32_t receive(party *one, uint32_t limit) {
	return plasmid_channel_receive(one->store, one->channel, one->row, limit, 1);
}

/* Returns the byte of a received message, and marks it PLASMID_MESSAGE_TAKEN or _LEASED. A one-byte message occupies 56
 * bytes. */
static uint8_t give(party *one, uint32_t index, uint32_t change) {
	const plasmid_message *message =
			(const plasmid_message *)(plasmid_exchange_of(one->store)->data + index * (sizeof *message + 8));
	if (message->state_at != 0)
		pm_store((uint32_t *)(one->memory + message->state_at), message->state + change);
	return *(const uint8_t *)(message + 1);
}

static uint32_t length(party *one) {
	WELL(plasmid_channel_look(one->store, one->channel));
	return ((const plasmid_channel_state *)plasmid_exchange_of(one->store)->data)->length;
}

/* Starts a process that joins the channel and performs an action, then kills it. */
static void kill_after(uint32_t mode, void (*act)(party *)) {
	int pipes[2], status;
	uint8_t byte = 0;
	CHECK(pipe(pipes) == 0);
	pid_t pid = fork();
	CHECK(pid >= 0);
	if (pid == 0) {
		party dead = open_channel(mode);
		act(&dead);
		CHECK(write(pipes[1], &byte, 1) == 1);
		pause();
	}
	CHECK(read(pipes[0], &byte, 1) == 1);
	kill(pid, SIGKILL);
	CHECK(waitpid(pid, &status, 0) == pid);
	close(pipes[0]);
	close(pipes[1]);
}

/* It takes the first message, leases the second, and has fetched the third. */
static void take_some(party *one) {
	join(one, 0);
	CHECK(receive(one, 3) == 3);
	CHECK(give(one, 0, 1) == 10 && give(one, 1, 2) == 11);
}

static void its_messages_come_again(void) {
	party one = open_channel(PLASMID_CHANNEL_QUEUE);
	for (uint8_t i = 10; i < 14; i++)
		CHECK(send_byte(&one, i) == 1);
	CHECK(send_byte(&one, 14) == 0);
	kill_after(PLASMID_CHANNEL_QUEUE, take_some);
	join(&one, 0);
	CHECK(receive(&one, 10) == 3);
	const plasmid_message *first = (const plasmid_message *)plasmid_exchange_of(one.store)->data;
	CHECK(first->attempts == 2);
	for (uint8_t i = 0; i < 3; i++)
		CHECK(give(&one, i, 1) == 11 + i);
	CHECK(length(&one) == 0);
	WELL(plasmid_check(one.store));
	WELL(plasmid_close(one.store));
}

static void join_only(party *one) {
	join(one, 0);
}

static void it_holds_up_no_others(void) {
	party one = open_channel(PLASMID_CHANNEL_FANOUT), sender = open_channel(PLASMID_CHANNEL_FANOUT);
	join(&one, 0);
	kill_after(PLASMID_CHANNEL_FANOUT, join_only);
	for (uint8_t i = 0; i < 3 * CAPACITY; i++) {
		CHECK(send_byte(&sender, i) == 1);
		CHECK(receive(&one, 1) == 1 && give(&one, 0, 1) == i);
	}
	CHECK(length(&one) == 0);
	WELL(plasmid_close(one.store));
	WELL(plasmid_close(sender.store));
}

static void wait_to_send(party *one) {
	join(one, 1);
	CHECK(send_byte(one, 1) == 0);
}

static void senders_go_on_in_order(void) {
	party receiver = open_channel(PLASMID_CHANNEL_QUEUE), senders[3], other = open_channel(PLASMID_CHANNEL_QUEUE);
	for (uint8_t i = 0; i < CAPACITY; i++)
		CHECK(send_byte(&other, i) == 1);
	kill_after(PLASMID_CHANNEL_QUEUE, wait_to_send);
	for (uint8_t i = 0; i < 3; i++) {
		senders[i] = open_channel(PLASMID_CHANNEL_QUEUE);
		join(&senders[i], 1);
		CHECK(send_byte(&senders[i], 100 + i) == 0);
	}
	/* The first sender in the queue is dead: reaping removes it. */
	WELL(plasmid_reap(other.store));
	join(&receiver, 0);
	for (uint8_t i = 0; i < 3; i++) {
		CHECK(receive(&receiver, 1) == 1 && give(&receiver, 0, 1) == i);
		CHECK(plasmid_channel_settle(receiver.store, receiver.channel, receiver.row, 0, 0) == 1);
		CHECK(send_byte(&other, 99) == 0);
		for (int k = 2; k >= i; k--)
			CHECK(send_byte(&senders[k], 100 + i) == (k == i));
		WELL(plasmid_channel_leave(senders[i].store, senders[i].channel, senders[i].row, 1));
	}
	CHECK(receive(&receiver, 1) == 1 && give(&receiver, 0, 1) == 3);
	for (uint8_t i = 0; i < 3; i++)
		CHECK(receive(&receiver, 1) == 1 && give(&receiver, 0, 1) == 100 + i);
	for (int i = 0; i < 3; i++)
		WELL(plasmid_close(senders[i].store));
	WELL(plasmid_close(receiver.store));
	WELL(plasmid_close(other.store));
}

static void wrong_arguments_are_refused(void) {
	party one = open_channel(PLASMID_CHANNEL_QUEUE);
	CHECK(receive(&one, 1) == PLASMID_E_INVALID);
	CHECK(plasmid_channel_settle(one.store, one.channel, 0, 1, 0) == 0);
	CHECK(send_messages(one.store, one.channel, 1, 0, 1) == PLASMID_E_INVALID);
	plasmid_message *message = (plasmid_message *)plasmid_exchange_of(one.store)->data;
	message->bytes = PLASMID_BUFFER_BYTES;
	CHECK(send_messages(one.store, one.channel, 0, 0, 1) == PLASMID_E_INVALID);
	message->bytes = -1;
	CHECK(send_messages(one.store, one.channel, 0, 0, 1) == PLASMID_E_INVALID);
	CHECK(send_messages(one.store, one.channel, 0, PLASMID_DATA_BYTES - 8, 1) == PLASMID_E_INVALID);
	CHECK(plasmid_channel_look(one.store, 12345) == PLASMID_E_INVALID);
	for (uint32_t i = 0; i < PLASMID_CHANNEL_PARTIES; i++)
		join(&one, 0);
	CHECK(plasmid_channel_join(one.store, one.channel, 0) == PLASMID_E_TABLE_FULL);
	WELL(plasmid_close(one.store));
}

int main(void) {
#ifdef __SANITIZE_THREAD__
	puts("skipped under the thread sanitizer, which does not support new threads after a fork");
	return 0;
#endif
	static void (*const parts[])(void) = {its_messages_come_again, it_holds_up_no_others, senders_go_on_in_order,
	                                      wrong_arguments_are_refused};
	for (size_t i = 0; i < sizeof parts / sizeof *parts; i++) {
		name = fresh_name();
		parts[i]();
		CHECK(plasmid_destroy(DIRECTORY, name) == 0);
	}
	return 0;
}
