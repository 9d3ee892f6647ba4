#!/bin/sh
# Runs an arm64 executable and its children under QEMU, whose path is the first argument. Run it in a new user namespace
# (unshare -Urm), so that the binfmt registration applies only to these processes.
set -e
mount -t binfmt_misc binfmt_misc /proc/sys/fs/binfmt_misc
magic='\x7fELF\x02\x01\x01\x00\x00\x00\x00\x00\x00\x00\x00\x00\x02\x00\xb7\x00'
mask='\xff\xff\xff\xff\xff\xff\xff\x00\xff\xff\xff\xff\xff\xff\xff\xff\xfe\xff\xff\xff'
printf '%s' ":qemu-aarch64:M::$magic:$mask:$1:F" >/proc/sys/fs/binfmt_misc/register
shift
# The QEMU of the C tests keeps a record of each page that was ever mapped, so a test that opens many stores runs out of
# memory. With any limit on the address space, a store reserves none for growth. Tests that resize a store need that.
case "$1" in
*/test_no_wake_is_lost_or_late | */test_settings_that_nobody_chose_are_adopted) ;;
*/spec/test_*) ulimit -v 68719476736 ;;
esac
exec "$@"
