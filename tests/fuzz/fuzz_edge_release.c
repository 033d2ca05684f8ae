/* fuzz_edge_release.c: the line of a release, as a gateway sends it.
 *
 * Any text is refused, or is a release with a valid version.
 */
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>

#include "base/check.h"
#include "base/mem.h"
#include "fleet/release.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    char *line = mem_strndup((const char *)data, size);
    struct release r;

    if (release_parse(line, &r, NULL) == 0) {
        CHECK(release_is_newer(r.version, ""));
        CHECK(r.arch != NULL && r.size <= RELEASE_SIZE_MAX);
    }
    (void)release_is_newer(line, "1.2");
    (void)release_arch_of(data, size);
    free(line);
    return 0;
}
