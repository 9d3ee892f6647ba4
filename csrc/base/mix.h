/* mix.h - hashes two words into one by XORing the halves of their 128-bit product. Based on Wang Yi's wyhash. */
#ifndef PM_BASE_MIX_H
#define PM_BASE_MIX_H

#include <stdint.h>

static inline uint64_t pm_mix(uint64_t a, uint64_t b) {
	__extension__ typedef unsigned __int128 product;
	product p = (product)a * b;
	return (uint64_t)p ^ (uint64_t)(p >> 64);
}

#endif
