/* xml_line.h: returns the line number that an expat XML parser has reached, for
 * use in error messages. This wrapper exists because expat 2.9 has a new
 * function for the line number, and warns if the old function is used. */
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
