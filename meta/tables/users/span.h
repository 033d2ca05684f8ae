/* span.h: the SQL that selects a struct meta_span, with the values 1 to 3. */
#ifndef GODWIT_META_TABLES_USERS_SPAN_H
#define GODWIT_META_TABLES_USERS_SPAN_H

/* One range of the index. No name has the byte 0xff. */
#define IN_SPAN(column)                                                   \
    " " column " >= max(?1, ?2) AND " column " < ?1 || x'ff' AND " column \
    " <> ?2 ORDER BY " column " LIMIT ?3"
#define SPAN_VALUES(s)                     \
    STRING((s).prefix), STRING((s).after), \
        U64((s).limit > 0 ? (s).limit : INT64_MAX)

#endif
