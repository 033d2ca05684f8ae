/* xml_line.h: returns the current line of an expat parser, for messages. expat
 * 2.9 has a new function for this, and warns if the old one is used. */
#ifndef GODWIT_CLIENT_XML_LINE_H
#define GODWIT_CLIENT_XML_LINE_H

#include <expat.h>

static inline unsigned long xml_line(XML_Parser parser)
{
#if XML_MAJOR_VERSION == 2 && XML_MINOR_VERSION < 9
    return XML_GetCurrentLineNumber(parser);
#else
    return XML_GetCurrentLineNumber64(parser);
#endif
}

#endif
