#include "base/settings/spelling.h"

#include <string.h>

#define WORD_MAX 64 /* longer ones get no suggestion */

static unsigned min3(unsigned a, unsigned b, unsigned c)
{
    unsigned least = a < b ? a : b;
    return least < c ? least : c;
}

/* Letters to insert, remove, replace or swap with their neighbour to make @b
 * of @a (optimal string alignment). Both are at most WORD_MAX long. */
static unsigned edit_distance(const char *a, const char *b)
{
    unsigned d[WORD_MAX + 1][WORD_MAX + 1];
    unsigned a_len = (unsigned)strlen(a);
    unsigned b_len = (unsigned)strlen(b);

    for (unsigned i = 0; i <= a_len; i++) {
        d[i][0] = i;
    }
    for (unsigned j = 0; j <= b_len; j++) {
        d[0][j] = j;
    }
    for (unsigned i = 1; i <= a_len; i++) {
        for (unsigned j = 1; j <= b_len; j++) {
            unsigned other = a[i - 1] != b[j - 1];
            d[i][j] =
                min3(d[i - 1][j] + 1, d[i][j - 1] + 1, d[i - 1][j - 1] + other);
            if (i > 1 && j > 1 && a[i - 1] == b[j - 2] &&
                a[i - 2] == b[j - 1] && d[i - 2][j - 2] + 1 < d[i][j]) {
                d[i][j] = d[i - 2][j - 2] + 1;
            }
        }
    }
    return d[a_len][b_len];
}

void spelling_offer(struct spelling *s, const char *word)
{
    unsigned distance;

    if (strlen(s->typed) > WORD_MAX || strlen(word) > WORD_MAX) {
        return;
    }
    distance = edit_distance(s->typed, word);
    /* With half of its letters changed, it is another word. */
    if (distance < (s->meant != NULL ? s->distance : 3) &&
        distance * 2 < strlen(word)) {
        s->meant = word;
        s->distance = distance;
    }
}
