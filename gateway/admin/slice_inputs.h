/* slice_inputs.h: the parameters that admin_read_slice reads, for a row. */
#ifndef GODWIT_GATEWAY_SLICE_INPUTS_H
#define GODWIT_GATEWAY_SLICE_INPUTS_H

#include "gateway/http/admin_row.h"
#include "meta/command/command.h"

/* They apply only if @term holds. */
#define IN_SLICE(term)                                                       \
    IN_NUMBER("slice",                                                       \
              "Look at so many versions, and at the rest of the last one's " \
              "key. Any counts are then of these. Unless the answer's "      \
              "slice_next is empty, more follow",                            \
              1, INT64_MAX, .with = term),                                   \
        IN_TEXT("slice-after", "The slice_next of the previous answer",      \
                .max = META_KEY_MAX, .with = term)

#endif
