/* The linker takes it for the dynamic loader of glibc: see scripts/release/prebuild.ts. */
__attribute__((visibility("default"))) void *__tls_get_addr(void *index) {
	return index;
}

#ifdef __aarch64__
/* The stack protector reads it. */
__attribute__((visibility("default"))) void *__stack_chk_guard;
#endif
