#include "meta/db/page_file.h"

#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/err.h"
#include "base/mem.h"
#include "meta/db/page_sum.h"

int page_file_open(struct page_file *f, const char *path, struct err *err)
{
    uint8_t first[PAGE_SUM_PAGE] = {0};
    struct stat st;

    f->fd = open(path, O_RDONLY | O_CLOEXEC);
    if (f->fd < 0 || fstat(f->fd, &st) != 0 ||
        pread(f->fd, first, sizeof first, 0) < 0) {
        int rc = err_errno(err, "%s: open", path);
        page_file_close(f);
        return rc;
    }
    f->size = (uint64_t)st.st_size;
    f->has_sums = page_sum_is_expected(first);
    return 0;
}

void page_file_close(struct page_file *f)
{
    if (f->fd >= 0) {
        close(f->fd);
    }
    f->fd = -1;
}

static int read_exactly(int fd, void *p, size_t n, uint64_t at, struct err *err)
{
    ssize_t got = pread(fd, p, n, (off_t)at);

    if (got < 0) {
        return err_errno(err, "cannot read the copy of the catalogue");
    }
    return (size_t)got == n ? 0
                            : err_set(err, ERR_CORRUPT,
                                      "the copy of the catalogue is truncated");
}

int page_file_read(const struct page_file *f, void *p, size_t n, uint64_t at,
                   struct err *err)
{
    size_t before = (size_t)(at % PAGE_SUM_PAGE);
    size_t count = (before + n + PAGE_SUM_PAGE - 1) / PAGE_SUM_PAGE;
    uint8_t *pages;
    int rc;

    if (!f->has_sums) {
        return read_exactly(f->fd, p, n, at, err);
    }
    pages = mem_realloc(NULL, count * PAGE_SUM_PAGE);
    rc = read_exactly(f->fd, pages, count * PAGE_SUM_PAGE, at - before, err);
    for (size_t i = 0; i < count && rc == 0; i++) {
        uint64_t number = at / PAGE_SUM_PAGE + i + 1;
        if (!page_sum_matches(pages + i * PAGE_SUM_PAGE, number)) {
            rc = err_set(err, ERR_CORRUPT,
                         "page %llu of the copy of the catalogue does not "
                         "match its checksum",
                         (unsigned long long)number);
        }
    }
    if (rc == 0) {
        memcpy(p, pages + before, n);
    }
    free(pages);
    return rc;
}
