/* test_file_lease.c: what a lease says about a file's writers.
 *
 * Goal: an answer is believed only where the file system gives it a meaning.
 * Method: the answers of file systems that a test cannot mount.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <errno.h>
#include <linux/magic.h>

#include "edge-agent/link/file_lease.h"

static void expect(uint32_t fs_type, bool on_block_device,
                   enum file_writer granted, enum file_writer refused)
{
    static const int others[] = {EACCES, EINVAL, ENOLCK, ENOMEM};
    struct file_lease l = {0, fs_type, on_block_device};

    assert_int_equal(file_lease_classify(&l), granted);
    l.error = EAGAIN;
    assert_int_equal(file_lease_classify(&l), refused);
    for (size_t i = 0; i < sizeof others / sizeof others[0]; i++) {
        l.error = others[i];
        assert_int_equal(file_lease_classify(&l), FILE_WRITER_UNKNOWN);
    }
}

static void a_local_file_system_knows_all_writers(void **state)
{
    (void)state;
    expect(EXT4_SUPER_MAGIC, true, FILE_WRITER_NONE, FILE_WRITER_OPEN);
    expect(MSDOS_SUPER_MAGIC, true, FILE_WRITER_NONE, FILE_WRITER_OPEN);
    expect(FUSE_SUPER_MAGIC, true, FILE_WRITER_NONE, FILE_WRITER_OPEN);
    expect(TMPFS_MAGIC, false, FILE_WRITER_NONE, FILE_WRITER_OPEN);
    expect(OVERLAYFS_SUPER_MAGIC, false, FILE_WRITER_NONE, FILE_WRITER_OPEN);
}

static void a_shared_or_unknown_one_may_have_more_writers(void **state)
{
    (void)state;
    expect(FUSE_SUPER_MAGIC, false, FILE_WRITER_UNKNOWN, FILE_WRITER_OPEN);
    expect(V9FS_MAGIC, false, FILE_WRITER_UNKNOWN, FILE_WRITER_OPEN);
    expect(CEPH_SUPER_MAGIC, false, FILE_WRITER_UNKNOWN, FILE_WRITER_OPEN);
    expect(OCFS2_SUPER_MAGIC, true, FILE_WRITER_UNKNOWN, FILE_WRITER_OPEN);
    expect(0, true, FILE_WRITER_UNKNOWN, FILE_WRITER_OPEN);
}

static void nfs_and_smb_also_refuse_without_a_writer(void **state)
{
    (void)state;
    expect(NFS_SUPER_MAGIC, false, FILE_WRITER_UNKNOWN, FILE_WRITER_UNKNOWN);
    expect(CIFS_SUPER_MAGIC, false, FILE_WRITER_UNKNOWN, FILE_WRITER_UNKNOWN);
    expect(SMB2_SUPER_MAGIC, false, FILE_WRITER_UNKNOWN, FILE_WRITER_UNKNOWN);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_local_file_system_knows_all_writers),
        cmocka_unit_test(a_shared_or_unknown_one_may_have_more_writers),
        cmocka_unit_test(nfs_and_smb_also_refuse_without_a_writer),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
