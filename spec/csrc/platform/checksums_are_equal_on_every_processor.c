/* A checksum depends neither on the CPU's register width nor on how the input is split. It is stored in files and sent
 * to other machines, so it is also compared with a naive implementation. */
#include "base/checksum.h"
#include "support.h"

#define MOST 5000u

static uint64_t mixed(uint64_t all, uint64_t word) {
	all = (all ^ word) * 0x9fb21c651e98df25ull;
	return all ^ all >> 29;
}

static uint64_t naive(const uint8_t *bytes, uint32_t count) {
	static const int columns[8] = {0, 2, 1, 3, 4, 6, 5, 7}; /* in the order in which finalization mixes them */
	uint64_t first[8] = {0}, second[8] = {0}, all = mixed(0, count + 1);
	for (uint32_t step = 0; step < count; step += 32)
		for (uint32_t column = 0; column < 8; column++) {
			uint32_t word = 0, at = step + column * 4;
			if (at < count)
				memcpy(&word, bytes + at, count - at < 4 ? count - at : 4);
			first[column] += word;
			second[column] += first[column];
		}
	for (int i = 0; i < 8; i++)
		all = mixed(mixed(all, first[columns[i]]), second[columns[i]]);
	return all ^ all >> 32;
}

static uint64_t in_pieces(const uint8_t *bytes, uint32_t count, uint32_t most, uint64_t *seed) {
	pm_checksum sum;
	pm_checksum_begin(&sum);
	for (uint32_t at = 0, piece; at < count; at += piece) {
		piece = (1 + roll(seed) % most) * PM_CHECKSUM_STEP;
		piece = piece < count - at ? piece : count - at;
		pm_checksum_add(&sum, bytes + at, piece);
	}
	return pm_checksum_end(&sum);
}

int main(void) {
	static uint8_t bytes[MOST + 32];
	uint64_t seed = 3, sum = 0;
	for (uint32_t turn = 0; turn < 20000; turn++) {
		uint32_t count = roll(&seed) % (turn % 2 == 0 ? MOST : 100);
		uint8_t *from = bytes + roll(&seed) % 32;
		for (uint32_t i = 0; i < 40; i++)
			bytes[roll(&seed) % sizeof bytes] = (uint8_t)roll(&seed);
		uint64_t expected = naive(from, count);
		WELL(plasmid_checksum(from, count, &sum));
		CHECK(sum == expected);
		CHECK(in_pieces(from, count, 1, &seed) == expected);
		CHECK(in_pieces(from, count, 60, &seed) == expected);
	}
	/* The maximum sums of a chunk. */
	uint8_t *chunk = malloc(PLASMID_CHUNK_BYTES);
	CHECK(chunk != NULL);
	memset(chunk, 255, PLASMID_CHUNK_BYTES);
	WELL(plasmid_checksum(chunk, PLASMID_CHUNK_BYTES, &sum));
	CHECK(sum == naive(chunk, PLASMID_CHUNK_BYTES));
	free(chunk);
	return 0;
}
